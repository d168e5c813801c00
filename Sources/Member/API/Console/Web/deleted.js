// Deleted keys: where a key or a folder does not exist, when it was deleted, and the way back.

import { call, compare, endOf, now, page, pairsOf, proxyState, session, timeOf } from './api.js'
import { ago, count, fromBase64, h, leaseText, plural, quoted, show, spell, toBase64, writeRefusal } from './text.js'

// A member counts the whole range for each page of an old revision. More keys are for etcdctl.
const restoredKeys = 10000
// Both are well below what members accept by default.
const keysOfTxn = 50
const bytesOfTxn = 256 * 1024

const isZero = bytes => bytes.length === 1 && bytes[0] === 0

export class Deletion {
  element = h('div.deletion', { 'aria-live': 'polite' })
  restored = 0

  /**
   * @param end of the range; empty for one key.
   * @param revision one at which the range has no key.
   * @param done called when all keys are back.
   */
  constructor(key, end, revision, mayWrite, done) {
    Object.assign(this, { key, end, mayWrite, done })
    this.range = { key: toBase64(key.length ? key : Uint8Array.of(0)), range_end: toBase64(end) }
    // The page is right without this offer.
    this.offer(revision).catch(() => {})
  }

  async offer(revision) {
    const [found, proxy] = await Promise.all([this.find(revision), proxyState()])
    if (!found) return
    const deleted = found.revision ?? await this.recordedRevision()
    const time = deleted && await timeOf(deleted)
    const when = deleted && `at revision ${count(deleted)}${time ? `, ${ago(now() - time)}` : ''}`
    const what = !this.end.length ? 'Deleted' : found.keys ? `${plural(found.keys, 'key')} deleted` : 'Keys deleted'
    const command = (...more) => {
      const text = undeleteCommand(this.key, this.end, deleted, proxy, ...more)
      return text && h('code.command', null, text)
    }
    if (!found.keys) {
      return show(this.element, h('p', null, when ? `${found.revision ? `${what} ${when}` : `A large deletion ${when}, covered this`}. The history is compacted, but a backup may have it:`
        : 'If it was deleted before the last compaction, a backup may have it:'), command('--from BACKUP'))
    }
    this.before = deleted - 1
    const isOffered = this.mayWrite && !proxy?.isReadOnly && found.keys <= restoredKeys
    show(this.element, h('p.buttons', null, `${what} ${when}${isOffered ? ':' : '.'}`,
      isOffered && h('button', { type: 'button', onclick: () => this.restore(false) }, 'Restore')),
      this.mayWrite && !isOffered && [h('p.quiet', null, proxy?.isReadOnly ? 'This proxy is readonly. To undo the deletion, run this against a member:' : 'To undo the deletion, run:'), command()],
      found.earlier > 0 && h('p.quiet', null, `${plural(found.earlier, 'more key was', 'more keys were')} deleted earlier: `,
        h('code', null, 'etcdctl undelete'), ' with ', h('code', null, '--at TIME'), ' goes further back.'))
  }

  /** The number of keys at a revision; null if it is compacted. */
  async countAt(revision) {
    try { return Number((await call('kv/range', { ...this.range, revision, count_only: true })).count ?? 0) } catch (error) {
      if (/compacted/.test(error.message)) return null
      throw error
    }
  }

  /** The revision that deleted the last keys, and their number. Either is missing if it is compacted. Null if nothing was deleted. */
  async find(revision) {
    const hint = await page(`console/deleted?${new URLSearchParams(this.range)}`).catch(() => null)
    if (hint && !hint.lastSeen) return hint.compactRevision ? {} : null
    // The range has keys at `low`, and none at `high`.
    let [low, high, keys] = [hint?.lastSeen, revision, 0]
    if (hint) {
      if (await this.countAt(low + 1) === 0) high = low + 1
      keys = await this.countAt(low)
      if (!keys) return high === low + 1 ? { revision: high } : {}
    }
    // Members of Go etcd and proxies with a name space give no hint. Growing steps back may miss a key that lived shortly.
    for (let step = 1; !keys; step *= 2) {
      if (high <= 2) return null
      low = Math.max(2, high - step)
      keys = await this.countAt(low)
      if (keys === null) return {}
      if (!keys) high = low
    }
    while (high - low > 1) {
      const middle = Math.floor((low + high) / 2)
      const number = await this.countAt(middle)
      if (number) [low, keys] = [middle, number]
      else high = middle
    }
    return { revision: high, keys, earlier: (hint?.keys ?? 0) - keys }
  }

  /** The last large deletion of a range that includes this one. Events outlive compactions, but only root may read them. */
  async recordedRevision() {
    const { events } = await page('diagnosis/events').catch(() => ({ events: [] }))
    const covers = (key, end) => compare(key, fromBase64(this.range.key)) <= 0
      && (isZero(end) || (this.end.length ? !isZero(this.end) && compare(this.end, end) <= 0 : compare(this.key, end) < 0))
    return events.findLast(({ deletion }) => deletion?.key && covers(fromBase64(deletion.key), fromBase64(deletion.rangeEnd)))?.deletion.revision
  }

  /** Writes the keys back as they were, each only if it does not exist. A key whose lease has ended would never end: that needs a second click. */
  async restore(dropsLeases) {
    const lives = new Map([['0', true]])
    let [kept, ended, locks] = [0, 0, 0]
    const progress = () => show(this.element, h('p', null, `Restoring … ${plural(this.restored, 'key')} so far.`))
    progress()
    try {
      for await (const { pairs: all } of pairsOf(this.range, { revision: this.before })) {
        const pairs = all.filter(pair => !isLock(pair))
        locks += all.length - pairs.length
        for (const { lease } of pairs) {
          if (!lives.has(lease)) lives.set(lease, Number((await call('lease/timetolive', { ID: lease })).TTL ?? 0) >= 0)
        }
        const wanted = pairs.filter(({ lease }) => lives.get(lease) !== dropsLeases)
        if (!dropsLeases) ended += pairs.length - wanted.length
        for (const some of transactions(wanted)) {
          const { responses } = await call('kv/txn', { success: some.map(pair => creation(pair, dropsLeases ? '0' : pair.lease)) })
          const written = responses.filter(reply => reply.response_txn.succeeded).length
          this.restored += written
          kept += some.length - written
          progress()
        }
      }
    } catch (error) {
      return show(this.element, h('p.error', { role: 'alert' }, `${writeRefusal(error)} Restored so far: ${plural(this.restored, 'key')}.`),
        h('p.buttons', null, h('button.plain', { type: 'button', onclick: () => this.restore(dropsLeases) }, 'Try again')))
    }
    if (!kept && !ended && !locks) return this.done()
    show(this.element, this.restored > 0 && h('p', null, `${plural(this.restored, 'key')} restored.`),
      kept > 0 && h('p', null, `${plural(kept, 'key was', 'keys were')} recreated in the meantime and left unchanged.`),
      locks > 0 && h('p', null, `${plural(locks, 'key')} of locks or elections skipped: a restored lock could block other clients after its owner has exited.`),
      ended > 0 && h('p', null, `${plural(ended, 'key')} had a lease that no longer exists. Keys restored without a lease never expire.`),
      h('p.buttons', null, ended > 0 && h('button.danger', { type: 'button', onclick: () => this.restore(true) }, 'Restore without a lease'),
        this.restored + kept > 0 && h('button.plain', { type: 'button', onclick: this.done }, 'Show current keys')))
  }
}

const isLock = ({ key, lease }) => lease !== '0' && spell(key).endsWith(`/${leaseText(lease)}`)

function creation({ key, value }, lease) {
  return {
    request_txn: {
      compare: [{ key: toBase64(key), target: 'CREATE', result: 'EQUAL', create_revision: 0 }],
      success: [{ request_put: { key: toBase64(key), value: toBase64(value), lease } }],
    },
  }
}

function* transactions(pairs) {
  let [some, bytes] = [[], 0]
  for (const pair of pairs) {
    const more = 2 * pair.key.length + pair.value.length
    if (some.length === keysOfTxn || some.length && bytes + more > bytesOfTxn) {
      yield some
      some = []
      bytes = 0
    }
    some.push(pair)
    bytes += more
  }
  if (some.length) yield some
}

/** The command that undoes the deletion of a range at a revision, which may be unknown. Null if no argument can hold its keys. */
export function undeleteCommand(key, end, revision, proxy, ...more) {
  const start = isZero(key) && isZero(end) ? new Uint8Array() : key
  const isPrefix = compare(end, endOf(start)) === 0
  if (start.includes(0) || !isZero(end) && end.includes(0)) return null
  const flags = [!isPrefix && (end.length ? `--range-end=${quoted(isZero(end) ? '' : end)}` : '--single-key'), revision && `--deletion ${revision}`, ...more]
  const isElsewhere = !proxy?.isReadOnly && !/^http:\/\/(127\.0\.0\.1|localhost):2379$/.test(location.origin)
  return ['etcdctl', isElsewhere && `--endpoints=${quoted(location.origin)}`, session.user && `--user=${quoted(session.user)}`, 'undelete',
    start[0] === 0x2d ? [flags, '--', quoted(start)] : [quoted(start), flags]].flat(2).filter(Boolean).join(' ')
}

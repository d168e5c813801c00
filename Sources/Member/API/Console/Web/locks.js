// Locks and elections: who holds each, and who waits.

import { agesOf, call, clientsOf, compare, get, page, pairOf, rangeOf } from './api.js'
import { clientText } from './leases.js'
import { count, duration, fromBase64, h, keyText, leaseText, plural, preview, refusal, show, spell, toBase64, toFolder, toKey, unspell } from './text.js'

// A member sorts all keys below a lock to find the oldest.
const sortedKeys = 20000

export class Locks {
  constructor(main, prefix) {
    this.prefix = unspell(prefix)
    const input = h('input.key', { name: 'prefix', value: prefix, placeholder: 'All locks', autocapitalize: 'none', autocomplete: 'off', spellcheck: 'false', 'aria-label': 'Lock prefix' })
    const onsubmit = event => {
      event.preventDefault()
      location.hash = `#/locks/${encodeURIComponent(input.value)}`
    }
    this.head = h('div', null, h('h2', null, 'Locks and elections'), h('p.quiet', null, 'Reading …'))
    this.list = h('div.stack')
    main.replaceChildren(h('section', { 'aria-label': 'Locks' }, this.head,
      h('form.path', { role: 'search', onsubmit }, input, h('button', { type: 'submit' }, 'Show locks'))), this.list)
    this.polls = [{ every: 5, run: () => this.read() }]
  }

  async read() {
    try {
      const { locks, count, isComplete } = await page(`console/locks?${new URLSearchParams({ prefix: toBase64(this.prefix) })}`)
      const entries = locks.flatMap(lock => lock.entries)
      const [clients, ages] = await Promise.all([clientsOf(entries.map(entry => entry.lease)), agesOf(entries.map(entry => entry.created)), ...locks.map(readHolder)])
      show(this.head, h('h2', null, plural(count, 'lock or election', 'locks and elections')), h('p.quiet', null,
        count === 0 && isComplete && 'There are no active locks or elections. ', count > locks.length && `These ${locks.length} have the most waiters. `,
        !isComplete && 'There are too many keys with leases to scan: some locks and waiters may be missing.'))
      show(this.list, locks.map(lock => lockView(lock, clients, ages)))
    } catch (error) {
      show(this.head, h('h2', null, 'Locks and elections'), h('p.error', { role: 'alert' }, error.status === 404 ? 'These members do not report locks.' : refusal(error)))
      show(this.list)
    }
  }
}

/** The oldest key below the name holds the lock, also if it is not one of this lock. The page still tells much if that cannot be read. */
async function readHolder(lock) {
  const [first] = lock.entries
  const oldest = lock.keys > lock.count && lock.keys <= sortedKeys
    ? call('kv/range', { ...rangeOf(fromBase64(lock.prefix)), sort_target: 'CREATE', sort_order: 'ASCEND', limit: 1 }).then(reply => pairOf(reply.kvs[0]))
    : get(fromBase64(first.key))
  const [pair, lease] = await Promise.all([oldest, call('lease/timetolive', { ID: first.lease })].map(reply => reply.catch(() => null)))
  const isOwn = pair && compare(pair.key, fromBase64(first.key)) === 0
  lock.blocker = pair && !isOwn && pair.created < first.created ? pair.key : null
  lock.value = isOwn && pair.value.length ? pair.value.slice(0, 100) : null
  lock.secondsLeft = Number(lease?.TTL ?? -1)
}

function lockView({ prefix, count: total, entries, blocker, value, secondsLeft }, clients, ages) {
  const name = fromBase64(prefix)
  const holders = blocker ? 0 : 1
  const row = ({ key, lease, created }, place) => h('tr', null,
    h('td', null, place < holders ? h('span.badge', null, value ? 'leads' : 'holds') : h('span.quiet', null, `waits, no. ${count(place - holders + 1)}`)),
    h('td.long', { 'data-label': 'Client' }, clientText(clients.get(lease)), place < holders && value && h('small', null, 'proclaims ', preview(value))),
    h('td.number', { 'data-label': 'Asked' }, ages.get(created) ?? `rev. ${count(created)}`),
    h('td.number', { 'data-label': 'Lease' }, h('a.key', { href: toKey(fromBase64(key)) }, leaseText(lease)),
      place === 0 && secondsLeft >= 0 && h('small', null, `expires in ${duration(secondsLeft)} unless renewed`)))
  return h('section', { 'aria-label': spell(name) },
    h('header', null, h('h2', null, h('a', { href: toFolder(name) }, keyText(name.subarray(0, -1), '(no name)'))),
      h('span.quiet', null, total === holders ? 'no waiters' : `${count(total - holders)} waiting`)),
    blocker && h('p.error', null, 'Blocked by an older key under this prefix: ', h('a', { href: toKey(blocker) }, keyText(blocker))),
    h('table.wide.queue', null,
      h('thead', null, h('tr', null, ['State', 'Client', 'Asked', 'Lease'].map((head, place) => h(place < 2 ? 'th' : 'th.number', { scope: 'col' }, head)))),
      h('tbody', null, entries.map(row))),
    total > entries.length && h('p.quiet', null, `${plural(total - entries.length, 'more waiter')}.`))
}

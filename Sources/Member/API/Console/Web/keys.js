// Keys: folders and keys below a prefix, and one key with its value, its history and its changes as they come.

import { after, agesOf, call, compare, endOf, get, mayWrite, Pace, pairOf, proxyState, put, rangeOf, remove, rights, staleReplies, watch } from './api.js'
import { Deletion } from './deleted.js'
import { addAges, entryList, Search, summary } from './entries.js'
import { bytesOf, count, duration, fill, h, keyText, leaseText, plural, preview, show, size, spell, textOf, toBase64, toFolder, toKey, unspell, wholeCharacters, writeRefusal } from './text.js'

const entriesOfPage = 100
const valueBytesOfPage = 32 * 1024 * 1024
const shownBytes = 64 * 1024
const indentedLevels = 32
const shownRevisions = 10
const shownEvents = 200
const slash = 0x2f

export class Keys {
  /** @param text to search below the prefix. */
  constructor(main, isKey, name, text = '') {
    this.bytes = unspell(name)
    this.isOpen = true
    this.form = h('section', { 'aria-label': 'Where' })
    this.body = h('section', { 'aria-label': isKey ? 'Key' : 'Keys' })
    this.changes = h('section', { 'aria-label': 'Changes' })
    this.staleness = h('p.error', { role: 'status', hidden: true })
    this.markStale = ({ detail }) => {
      this.staleness.hidden = false
      this.staleness.textContent = `These keys may be out of date by up to ${duration(detail)}. The proxy cannot reach the cluster, and shows its mirror's copy.`
    }
    staleReplies.addEventListener('reply', this.markStale)
    fill(main, this.form, this.staleness, this.body, this.changes)
    this.drawForm(isKey, text)
    // Nobody who may not ask for his rights gets buttons.
    // A namespace does not show roles, so its users get every button, and the server decides.
    this.rights = rights().catch(failure => failure.status === 403 ? null : [])
    this.proxy = proxyState()
    if (text) this.search = new Search(this.body, this.bytes, text, error => this.fail(error))
    const started = this.search?.run() ?? (isKey ? this.openKey() : this.list(this.bytes))
    started.catch(error => this.fail(error))
  }

  close() {
    this.isOpen = false
    staleReplies.removeEventListener('reply', this.markStale)
    this.following?.abort()
    this.search?.stop()
  }

  async fail(error) {
    const ranges = error.isForbidden ? await this.rights : null
    show(this.body, h('p.error', { role: 'alert' }, error.isForbidden ? 'You do not have permission to read these keys.' : error.message),
      ranges?.length > 0 && h('p', null, 'You have read access to:'),
      ranges && h('ul.entries', null, ranges.filter(({ reads }) => reads).map(({ key, end }) => h('li', null,
        h('a', { href: end.length ? toFolder(key) : toKey(key) }, keyText(key, '(everything)'))))))
  }

  // Where we are

  drawForm(isKey, text) {
    const input = h('input.key', { name: 'prefix', value: spell(this.bytes), placeholder: 'All keys', autocapitalize: 'none', autocomplete: 'off', spellcheck: 'false', 'aria-label': 'Key prefix' })
    const wanted = h('input.key', { name: 'text', type: 'search', value: text, placeholder: 'Text in keys or values', required: true, autocapitalize: 'none', autocomplete: 'off', spellcheck: 'false', 'aria-label': 'Text to search in these keys and their values' })
    const go = address => location.hash === address ? this.reload() : location.hash = address
    const search = event => {
      event.preventDefault()
      go(`#/search/${encodeURIComponent(input.value)}/${encodeURIComponent(wanted.value)}`)
    }
    fill(this.form,
      h('form.path', { role: 'search', onsubmit: event => { event.preventDefault(); go(toFolder(unspell(input.value))) } },
        input, h('button', { type: 'submit' }, 'Show keys'),
        h('button.plain', { type: 'button', onclick: () => go(toKey(unspell(input.value))) }, 'Open as one key')),
      !isKey && h('form.path', { onsubmit: search }, wanted, h('button.plain', { type: 'submit' }, 'Search')),
      this.crumbs(isKey))
  }

  crumbs(isKey) {
    const links = [h('a', { href: '#/keys/' }, 'all keys')]
    let start = 0
    this.bytes.forEach((byte, place) => {
      if (byte !== slash || place === 0) return
      links.push(' › ', h('a', { href: toFolder(this.bytes.subarray(0, place + 1)) }, keyText(this.bytes.subarray(start, place + 1))))
      start = place + 1
    })
    if (start < this.bytes.length) links.push(' › ', isKey ? h('b', null, keyText(this.bytes.subarray(start))) : [keyText(this.bytes.subarray(start)), '…'])
    return h('p.crumbs', { 'aria-label': 'Path' }, links)
  }

  // A list

  /** Reads keys from `from` on. Of a folder it reads the first key only and goes on behind it, so a million keys cost no more than ten. */
  async list(from, known = []) {
    const prefix = this.bytes
    const entries = [...known]
    const wanted = known.length + entriesOfPage
    let total = this.total
    let next = from
    let limit = entriesOfPage
    while (next && entries.length < wanted) {
      const reply = await call('kv/range', { ...rangeOf(prefix, next), limit, keys_only: true })
      if (!this.isOpen) return
      total ??= Number(reply.count ?? 0)
      this.revision = Number(reply.header.revision)
      const keys = (reply.kvs ?? []).map(pairOf)
      next = reply.more ? after(keys.at(-1).key) : null
      const before = entries.length
      for (const pair of keys) {
        const last = entries.at(-1)
        if (last?.folder && compare(pair.key, endOf(last.folder)) < 0) continue
        const end = pair.key.indexOf(slash, prefix.length + (pair.key[prefix.length] === slash ? 1 : 0))
        entries.push(end >= 0 && end >= prefix.length ? { folder: pair.key.slice(0, end + 1), first: pair } : pair)
      }
      const last = entries.at(-1)
      // After a large folder comes another one, as a rule.
      limit = entries.length - before > 1 ? entriesOfPage : 3
      // The rest of this folder need not be read.
      if (next && last?.folder && compare(next, endOf(last.folder)) < 0) next = endOf(last.folder)
      if (next?.length === 1 && next[0] === 0) next = null
    }
    this.total = total
    await this.countKeys(entries)
    // A folder with a single key is not worth a click.
    const shown = this.shown = entries.map(entry => entry.count === 1 ? entry.first : entry)
    const [ranges, proxy] = await Promise.all([this.rights, this.proxy])
    const writes = ranges === null || ranges.some(range => range.writes)
    const draw = () => this.isOpen && !this.isEditing && this.shown === shown && this.drawList(shown, next, writes && !proxy?.isReadOnly)
    draw()
    if (!this.events) this.drawChanges()
    if (!shown.length) return this.offerDeleted(endOf(prefix), this.revision, writes)
    // The names are of use without values.
    await Promise.all([this.readValues(shown, draw).catch(() => {}), addAges(shown).then(draw)])
  }

  /** One transaction counts the keys of many folders. */
  async countKeys(entries) {
    const folders = entries.filter(entry => entry.folder && entry.count === undefined)
    for (let first = 0; first < folders.length; first += 100) {
      const some = folders.slice(first, first + 100)
      const success = some.map(({ folder }) => ({ request_range: { ...rangeOf(folder), count_only: true } }))
      const reply = await call('kv/txn', { success }).catch(() => null)
      some.forEach((entry, place) => { entry.count = reply ? Number(reply.responses[place].response_range.count ?? 0) : null })
    }
  }

  /** Adds the values, which may be large: so they come after the names, and only up to a limit. */
  async readValues(entries, draw) {
    const wanted = entries.filter(entry => !entry.folder && !entry.start)
    const pace = new Pace(entriesOfPage)
    for (let bytes = 0; wanted.length && bytes < valueBytesOfPage && this.isOpen;) {
      const { responses } = await pace.call('kv/txn', limit => ({ success: wanted.slice(0, limit).map(({ key }) => ({ request_range: { key: toBase64(key) } })) }))
      wanted.splice(0, responses.length).forEach((entry, place) => {
        const [raw] = responses[place].response_range.kvs ?? []
        if (raw) bytes += Object.assign(entry, summary(pairOf(raw))).size
      })
      draw()
    }
  }

  drawList(entries, next, mayWrite) {
    show(this.body, h('header', null, h('h2', null, plural(this.total ?? 0, 'key')),
      mayWrite && h('button.plain', { type: 'button', onclick: () => this.edit(null) }, 'New key')),
      entries.length === 0 && h('p.quiet', null, this.bytes.length ? 'No keys match this prefix.' : 'The store has no keys.'),
      entries.length > 0 && entryList(entries, this.bytes),
      next && h('p.buttons', null, h('button.plain', { type: 'button', onclick: () => this.list(next, entries).catch(error => this.fail(error)) }, 'Show more')))
  }

  offerDeleted(end, revision, mayWrite) {
    this.body.append(new Deletion(this.bytes, end, revision, mayWrite, () => this.isOpen && this.reload()).element)
  }

  // One key

  async openKey() {
    const [reply, ranges, proxy] = await Promise.all([call('kv/range', { key: toBase64(this.bytes) }), this.rights, this.proxy])
    const pair = reply.kvs?.length ? pairOf(reply.kvs[0]) : null
    if (!this.isOpen) return
    this.mayWrite = mayWrite(ranges, this.bytes) && !proxy?.isReadOnly
    this.drawChanges()
    if (!pair) {
      show(this.body, h('header', null, h('h2', null, 'This key does not exist.'),
        this.mayWrite && h('button.plain', { type: 'button', onclick: () => this.edit(null) }, 'Create it')))
      return this.offerDeleted(new Uint8Array(), Number(reply.header.revision), mayWrite(ranges, this.bytes))
    }
    this.pair = pair
    this.drawKey(pair, [])
    pair.age = (await agesOf([pair.modified])).get(pair.modified)
    await this.readHistory([pair])
  }

  drawKey(pair, older, hasMore = false) {
    const isCurrent = pair === this.pair
    const facts = [['Revision', count(pair.modified) + (pair.age ? `, ${pair.age}` : '')], ['Created', `at revision ${count(pair.created)}`], ['Version', count(pair.version)], ['Size', size(pair.value.length)]]
    const buttons = !isCurrent
      ? [h('button.plain', { type: 'button', onclick: () => this.drawKey(this.pair, older, hasMore) }, 'Back to the current value'),
        this.mayWrite && h('button', { type: 'button', onclick: () => this.save(this.pair.key, pair.value, this.pair.modified) }, 'Restore this value')]
      : this.mayWrite && [editable(pair.value) !== null && h('button', { type: 'button', onclick: () => this.edit(pair) }, 'Edit'),
        h('button.danger', { type: 'button', onclick: () => this.confirmRemoval(pair) }, 'Delete')]
    show(this.body,
      h('header', null, h('h2', null, isCurrent ? 'Value' : `Value at revision ${count(pair.modified)}`), h('p.buttons', null, buttons)),
      h('dl.facts', null, facts.map(([name, text]) => h('div', null, h('dt', null, name), h('dd', null, text))),
        pair.lease !== '0' && h('div', null, h('dt', null, 'Lease'), h('dd', null, h('a', { href: '#/leases' }, leaseText(pair.lease))))),
      valueView(pair.value),
      older.length > 1 && h('div', null, h('h2', null, 'History'), h('div.scroll', null, h('table', null,
        h('thead', null, h('tr', null, ['Revision', 'Version', 'Size'].map(head => h('th.number', { scope: 'col' }, head)), h('th', { scope: 'col' }, 'Value'))),
        h('tbody', null, older.map(each => h('tr', null, h('td.number', null, count(each.modified)), h('td.number', null, count(each.version)), h('td.number', null, size(each.value.length)),
          h('td', null, h('button.plain', { type: 'button', 'aria-pressed': String(each === pair), onclick: () => this.drawKey(each, older, hasMore) }, preview(each.value))))))))),
      hasMore && h('p.buttons', null, h('button.plain', { type: 'button', onclick: () => this.readHistory(older) }, 'Older values')))
  }

  /** Former values, until the key was created or the history was compacted. */
  async readHistory(known) {
    const older = [...known]
    let hasMore = true
    for (let number = 0; number < shownRevisions && hasMore; number++) {
      const { modified, version } = older.at(-1)
      const pair = version > 1 ? await get(this.bytes, modified - 1).catch(() => null) : null
      if (pair) older.push(pair)
      else hasMore = false
    }
    if (this.isOpen && !this.isEditing) this.drawKey(this.pair, older, hasMore && older.at(-1).version > 1)
  }

  // Changes

  edit(pair) {
    this.isEditing = true
    const name = h('input.key', { name: 'key', value: spell(this.bytes), required: true, autocapitalize: 'none', spellcheck: 'false' })
    const value = h('textarea', { name: 'value', spellcheck: 'false' })
    value.value = pair ? editable(pair.value) : ''
    fill(this.body, h('form', {
      onsubmit: event => {
        event.preventDefault()
        this.save(pair?.key ?? unspell(name.value), bytesOf(value.value), pair?.modified ?? 0)
      },
    }, h('h2', null, pair ? 'Edit the value' : 'New key'), !pair && h('label', null, 'Key ', name), h('label', null, 'Value ', value),
    h('p.error', { role: 'alert' }), h('p.buttons', null, h('button', { type: 'submit' }, 'Save'), h('button.plain', { type: 'button', onclick: () => this.reload() }, 'Cancel'))))
    const first = pair ? value : name
    first.focus()
  }

  async save(key, value, modified) {
    await this.attempt(() => put(key, value, modified), modified ? 'Another client has modified this key. Reopen it to see the current value.' : 'This key already exists.',
      () => location.hash === toKey(key) ? this.reload() : location.hash = toKey(key))
  }

  confirmRemoval(pair) {
    this.isEditing = true
    const confirm = h('button.danger', { type: 'button', onclick: () => this.attempt(() => remove(pair.key, pair.modified), 'Another client has modified this key. Reopen it to see the current value.', () => this.reload()) }, 'Delete it')
    fill(this.body, h('h2', null, 'Delete this key?'), h('p', null, keyText(pair.key)), h('p.error', { role: 'alert' }),
      h('p.buttons', null, confirm, h('button.plain', { type: 'button', onclick: () => this.reload() }, 'Keep it')))
    confirm.focus()
  }

  async attempt(change, conflict, done) {
    let problem = ''
    try { if (!await change()) problem = conflict } catch (error) { problem = writeRefusal(error) }
    if (!problem) return done()
    const place = this.body.querySelector('.error')
    if (place) place.textContent = problem
    else this.body.prepend(h('p.error', { role: 'alert' }, problem))
  }

  reload() { dispatchEvent(new HashChangeEvent('hashchange')) }

  // Changes as they come

  drawChanges() {
    this.events = h('ul.events', { 'aria-live': 'polite' })
    const button = h('button.plain', { type: 'button', 'aria-pressed': 'false', onclick: () => this.follow(button) }, 'Follow changes')
    fill(this.changes, h('header', null, h('h2', null, 'Changes'), button),
      h('p.quiet', null, 'See each change of these keys as it happens.'), this.events)
  }

  async follow(button) {
    const note = this.changes.querySelector('p')
    const isOn = button.getAttribute('aria-pressed') === 'true'
    button.setAttribute('aria-pressed', String(!isOn))
    if (isOn) {
      note.textContent = 'Stopped.'
      return this.following.abort()
    }
    note.textContent = 'Waiting for changes …'
    this.following = new AbortController()
    const range = this.body.getAttribute('aria-label') === 'Key' ? { key: toBase64(this.bytes) } : rangeOf(this.bytes)
    try {
      await watch(range, 0, this.following.signal, events => this.showEvents(events))
    } catch (error) {
      if (error.name === 'AbortError') return
      note.textContent = error.isForbidden ? 'You do not have permission to follow these keys.' : error.message
      button.setAttribute('aria-pressed', 'false')
    }
  }

  showEvents(events) {
    // The newest is on top. Of a flood, the last ones are shown.
    for (const event of events.slice(-shownEvents)) {
      this.events.prepend(h('li', null, h('span.quiet', null, `${new Date().toLocaleTimeString('en-GB')} · ${count(event.modified)} · `),
        h('a', { href: toKey(event.key) }, keyText(event.key)), ' ', event.isDeletion ? h('b', null, 'deleted') : h('span.value-preview', null, '= ', preview(event.value))))
    }
    while (this.events.children.length > shownEvents) this.events.lastChild.remove()
  }
}

// Values

/** The text of a value that a form gives back unchanged; null for others. */
function editable(value) {
  const text = textOf(value)
  return text === null || /[\r\0]/.test(text) ? null : text
}

function valueView(value) {
  if (value.length === 0) return h('p.quiet', null, 'The value is empty.')
  const part = value.subarray(0, shownBytes)
  const text = textOf(value.length > shownBytes ? wholeCharacters(part) : value)
  const isText = text !== null && !/[\x00-\x08\x0e-\x1f]/.test(text)
  const view = h('pre.value', { tabindex: 0, 'aria-label': isText ? 'Value' : 'Value in hex' }, isText ? readable(text) : hexDump(part.subarray(0, 4096)))
  const rest = value.length - (isText ? part.length : Math.min(4096, part.length))
  return h('div', null, view, rest > 0 && h('p.quiet', null, `${size(rest)} more are not shown. `, h('a', {
    href: '#', onclick: event => {
      event.preventDefault()
      const link = h('a', { href: URL.createObjectURL(new Blob([value])), download: 'value' })
      link.click()
      URL.revokeObjectURL(link.href)
    },
  }, 'Save the whole value')))
}

/** JSON with line breaks; other text as it is. Only the space between tokens changes, because parsing would alter numbers, escapes and keys. */
function readable(text) {
  if (!/^\s*[{[]/.test(text)) return text
  try { JSON.parse(text) } catch { return text }
  let depth = 0
  const newLine = () => '\n' + '  '.repeat(Math.min(depth, indentedLevels))
  return text.replace(/"(?:[^"\\]|\\.)*"|\{\s*\}|\[\s*\]|[{}[\],:]|\s+/g, token => {
    switch (token) {
      case '{': case '[': depth++; return token + newLine()
      case '}': case ']': depth--; return newLine() + token
      case ',': return token + newLine()
      case ':': return ': '
      default: return token[0] === '"' ? token : token.replace(/\s/g, '')
    }
  })
}

function hexDump(bytes) {
  const lines = []
  for (let place = 0; place < bytes.length; place += 16) {
    const row = [...bytes.subarray(place, place + 16)]
    const codes = row.map(byte => byte.toString(16).padStart(2, '0')).join(' ').padEnd(47)
    lines.push(`${place.toString(16).padStart(6, '0')}  ${codes}  ${row.map(byte => byte > 31 && byte < 127 ? String.fromCharCode(byte) : '.').join('')}`)
  }
  return lines.join('\n')
}

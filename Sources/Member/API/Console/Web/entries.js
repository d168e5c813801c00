// Rows of keys with their value, size and age, and the search in keys and values.

import { after, agesOf, pairsOf, rangeOf } from './api.js'
import { count, h, keyText, plural, preview, show, size, toFolder, toKey, unspell } from './text.js'

// One run of a search ends at the first of these. The next one goes on from there.
const searchedKeys = 100000
const searchedBytes = 64 * 1024 * 1024
const hitsOfRun = 100
const keptBytes = 120

/** What a row needs of a pair. A list must not keep large values. `from` is the first byte to show. */
export function summary({ key, value, modified, version }, from = 0) {
  return { key, modified, version, size: value.length, start: value.slice(from, from + keptBytes), from }
}

/** @param entries folders, and summaries of keys; those may still lack their value and age. */
export function entryList(entries, prefix) {
  const rest = bytes => keyText(bytes.subarray(bytes.length > prefix.length ? prefix.length : 0), '(empty)')
  return [
    entries.some(entry => !entry.folder) && h('div.heads', { 'aria-hidden': 'true' }, h('span', null, 'Key'), h('span', null, 'Value'), h('span.number', null, 'Size'), h('span.number', null, 'Changed')),
    h('ul.entries', null, entries.map(entry => h('li', null, entry.folder
      ? h('a', { href: toFolder(entry.folder) }, rest(entry.folder), h('span.number.count', null, entry.count === null ? '' : plural(entry.count, 'key')))
      : h('a', { href: toKey(entry.key) }, rest(entry.key),
        h('span.start', null, entry.start && [entry.from > 0 && '…', preview(entry.start)]),
        h('span.number', null, entry.start ? size(entry.size) : ''),
        h('span.number', { title: `Revision ${count(entry.modified)}, version ${count(entry.version)}` }, entry.age ?? `rev. ${count(entry.modified)}`))))),
  ]
}

export async function addAges(entries) {
  const keys = entries.filter(entry => !entry.folder)
  const ages = await agesOf(keys.map(entry => entry.modified))
  for (const entry of keys) entry.age = ages.get(entry.modified)
}

/** Reads the keys below a prefix with their values, and shows those that contain a text. ASCII letters match in either case. */
export class Search {
  hits = []
  keys = 0
  bytes = 0

  constructor(section, prefix, text, fail) {
    Object.assign(this, { section, prefix, text, fail })
    this.needle = unspell(text).map(lower)
  }

  stop() { this.running?.abort() }

  async run() {
    this.running = new AbortController()
    const most = { keys: this.keys + searchedKeys, bytes: this.bytes + searchedBytes, hits: this.hits.length + hitsOfRun }
    this.draw()
    try {
      reading: for await (const { pairs, total } of pairsOf(rangeOf(this.prefix, this.last && after(this.last)), { signal: this.running.signal })) {
        this.total = this.keys + total
        for (const pair of pairs) {
          if (this.keys >= most.keys || this.bytes >= most.bytes || this.hits.length >= most.hits) break reading
          this.look(pair)
        }
        this.isDone = this.keys >= this.total
        this.draw()
      }
    } catch (error) {
      if (error.name !== 'AbortError') return this.fail(error)
    }
    this.running = null
    this.draw()
    await addAges(this.hits)
    this.draw()
  }

  look(pair) {
    this.keys++
    this.bytes += pair.key.length + pair.value.length
    this.last = pair.key
    const place = find(pair.value, this.needle)
    if (place < 0 && find(pair.key, this.needle) < 0) return
    // The row shows what was found, and begins with a whole character.
    let from = place > 24 ? place - 12 : 0
    while (from > 0 && from < place && (pair.value[from] & 0xc0) === 0x80) from++
    this.hits.push(summary(pair, from))
  }

  draw() {
    const button = (text, onclick) => h('button.plain', { type: 'button', onclick }, text)
    const amount = `${count(this.keys)} of ${plural(this.total ?? 0, 'key')} (${size(this.bytes)})`
    show(this.section,
      h('header', null, h('h2', null, `${plural(this.hits.length, 'key contains', 'keys contain')} “`, h('bdi', null, this.text), '”'),
        !this.isDone && (this.running ? button('Stop', () => this.stop()) : button('Continue search', () => this.run()))),
      h('p.quiet', null, this.isDone ? `Searched all ${plural(this.keys, 'key')} (${size(this.bytes)}).`
        : this.running ? `Searching … ${this.last ? amount : ''}` : this.last ? [`Stopped after ${amount}, at `, keyText(this.last), '.'] : 'Stopped.'),
      entryList(this.hits, this.prefix))
  }
}

const lower = byte => byte >= 0x41 && byte <= 0x5a ? byte + 0x20 : byte

function find(bytes, needle) {
  for (let place = 0; place + needle.length <= bytes.length; place++) {
    let equal = 0
    while (equal < needle.length && lower(bytes[place + equal]) === needle[equal]) equal++
    if (equal === needle.length) return place
  }
  return -1
}

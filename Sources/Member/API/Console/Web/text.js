// Text and elements: bytes as people read them, sizes and times, and a small way to build and update the page.

const utf8 = new TextEncoder()
const strictUTF8 = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true })

/** The text of these bytes; null if they are no text. */
export function textOf(bytes) {
  try { return strictUTF8.decode(bytes) } catch { return null }
}

export const bytesOf = text => utf8.encode(text)

export function fromBase64(text) {
  const raw = atob(text ?? '')
  const bytes = new Uint8Array(raw.length)
  for (let i = 0; i < raw.length; i++) bytes[i] = raw.charCodeAt(i)
  return bytes
}

export function toBase64(bytes) {
  let raw = ''
  for (let i = 0; i < bytes.length; i += 8192) raw += String.fromCharCode(...bytes.subarray(i, i + 8192))
  return btoa(raw)
}

/** Characters that cannot be seen, or that change how others are shown. */
const unseen = /[\\\p{C}\p{Zl}\p{Zp}]|(?! )\p{Zs}/gu
const hex = (number, digits = 2) => number.toString(16).padStart(digits, '0')

/** Spells a key of any bytes, so that two different keys never look the same: `a\x00b`, `\u{202e}`. `unspell` reverses it. */
export function spell(bytes) {
  const text = textOf(bytes)
  if (text === null) {
    return Array.from(bytes, byte =>
      byte === 0x5c ? '\\\\' : byte >= 0x20 && byte < 0x7f ? String.fromCharCode(byte) : `\\x${hex(byte)}`).join('')
  }
  return text.replace(unseen, character => {
    const code = character.codePointAt(0)
    return character === '\\' ? '\\\\' : code < 0x80 ? `\\x${hex(code)}` : `\\u{${hex(code, 1)}}`
  })
}

export function unspell(text) {
  const parts = text.split(/(\\x[0-9a-f]{2}|\\u\{[0-9a-f]{1,6}\}|\\\\)/i).map((part, place) => {
    if (place % 2 === 0) return bytesOf(part)
    if (part === '\\\\') return bytesOf('\\')
    const code = parseInt(part.replace(/[^0-9a-f]/gi, ''), 16)
    return part[1] === 'x' ? Uint8Array.of(code) : bytesOf(String.fromCodePoint(Math.min(code, 0x10ffff)))
  })
  return joined(...parts)
}

/** Bytes or a text, as a shell reads them back. The browser's counterpart of `shellQuoted`. */
export function quoted(content) {
  const bytes = typeof content === 'string' ? bytesOf(content) : content
  const text = textOf(bytes)
  if (text !== null && /^[\w/.:,@-]+$/.test(text)) return text
  if (text !== null && !/\p{C}|(?! )\p{Z}/u.test(text)) return `'${text.replaceAll("'", "'\\''")}'`
  const end = bytes.findLastIndex(byte => byte !== 0x0a) + 1
  if (end < bytes.length) return `${quoted(bytes.slice(0, end))}$'${'\\n'.repeat(bytes.length - end)}'`
  const spelled = Array.from(bytes, byte => /[\w/.]/.test(String.fromCharCode(byte)) ? String.fromCharCode(byte) : `\\${byte.toString(8).padStart(3, '0')}`)
  return `"$(printf '${spelled.join('')}')"`
}

export function joined(...parts) {
  const bytes = new Uint8Array(parts.reduce((sum, part) => sum + part.length, 0))
  let end = 0
  for (const part of parts) {
    bytes.set(part, end)
    end += part.length
  }
  return bytes
}

// Figures

const grouped = new Intl.NumberFormat('en-US')
export const count = number => grouped.format(Math.round(number)).replaceAll(',', ' ')

export function size(bytes) {
  const units = ['bytes', 'KiB', 'MiB', 'GiB', 'TiB', 'PiB']
  let unit = 0
  while (bytes >= 1024 && unit < units.length - 1) {
    bytes /= 1024
    unit++
  }
  return `${unit > 0 && bytes < 10 ? bytes.toFixed(1) : Math.round(bytes)} ${units[unit]}`
}

/** A span of microseconds. */
export function span(microseconds) {
  if (microseconds < 1000) return `${Math.round(microseconds)} µs`
  const milliseconds = microseconds / 1000
  if (milliseconds < 1000) return `${milliseconds < 10 ? milliseconds.toFixed(1) : Math.round(milliseconds)} ms`
  return `${(milliseconds / 1000).toFixed(1)} s`
}

export function duration(seconds) {
  if (seconds < 120) return `${Math.round(seconds)} s`
  if (seconds < 7200) return `${Math.round(seconds / 60)} min`
  if (seconds < 172800) return `${Math.round(seconds / 3600)} h`
  return `${count(seconds / 86400)} days`
}

export const ago = seconds => seconds < 5 ? 'just now' : `${duration(seconds)} ago`

export const rate = perSecond =>
  perSecond > 0 && perSecond < 10 ? perSecond.toFixed(1) : count(perSecond)

export const plural = (number, word, words = word + 's') => `${count(number)} ${number === 1 ? word : words}`

export const capital = text => text && text[0].toUpperCase() + text.slice(1)
const sentence = text => capital(text.replace(/\.?$/, '.'))

export const leaseText = id => BigInt(id).toString(16)

/** Why a page for root cannot be read, and why a change failed. */
export const refusal = error => error.isForbidden || error.needsSignIn ? 'Only users with the root role can view this.' : sentence(error.message)
export const writeRefusal = error => /tenant is readonly/.test(error.hint) ? 'Your tenant is readonly.'
  : /readonly/.test(error.message) ? 'This proxy is readonly: open the console of a member.'
  : error.isForbidden ? 'You do not have permission to modify this key.' : sentence(error.message)

export const toFolder = bytes => `#/keys/${encodeURIComponent(spell(bytes))}`
export const toKey = bytes => `#/key/${encodeURIComponent(spell(bytes))}`

// Elements. Text always becomes a text node, so that no name of a key can be markup.

/** `h('td.wide', {title: 'x'}, 'text', child)`; a tag of `svg:` makes an element of SVG. */
export function h(tag, attributes, ...children) {
  const [name, ...classes] = tag.split('.')
  const element = name.startsWith('svg:')
    ? document.createElementNS('http://www.w3.org/2000/svg', name.slice(4)) : document.createElement(name)
  if (classes.length) element.setAttribute('class', classes.join(' '))
  for (const [key, value] of Object.entries(attributes ?? {})) {
    if (value === undefined || value === null || value === false) continue
    if (key.startsWith('on')) element[key] = value
    else if (key.startsWith('--')) element.style.setProperty(key, value)
    else element.setAttribute(key, value === true ? '' : value)
  }
  element.append(...children.flat(Infinity).filter(child => child !== null && child !== undefined && child !== false))
  return element
}

/** Replaces the children of `element`. */
export const fill = (element, ...children) => element.replaceChildren(...h('div', null, children).childNodes)

/** Makes the children of `element` equal to these, and changes only what differs: focus, selection and scrolling stay. */
export function show(element, ...children) {
  const wanted = h('div', null, ...children)
  morphChildren(element, wanted)
}

function morphChildren(old, wanted) {
  const next = [...wanted.childNodes]
  next.forEach((child, place) => {
    const present = old.childNodes[place]
    if (!present) old.append(child)
    else morph(present, child)
  })
  while (old.childNodes.length > next.length) old.lastChild.remove()
}

function morph(old, wanted) {
  if (old.nodeType !== wanted.nodeType || old.nodeName !== wanted.nodeName || old.id !== wanted.id) {
    return old.replaceWith(wanted)
  }
  if (old.nodeType === Node.TEXT_NODE) {
    if (old.data !== wanted.data) old.data = wanted.data
    return
  }
  for (const { name } of [...old.attributes]) {
    // People open and close these themselves.
    if (!wanted.hasAttribute(name) && name !== 'open') old.removeAttribute(name)
  }
  for (const { name, value } of wanted.attributes) {
    if (name === 'style') old.style.cssText = wanted.style.cssText
    else if (old.getAttribute(name) !== value) old.setAttribute(name, value)
  }
  for (const event of ['onclick', 'onsubmit', 'onpointermove', 'onpointerleave', 'onkeydown', 'onchange']) {
    old[event] = wanted[event]
  }
  morphChildren(old, wanted)
}

/** Shows the used fraction of a limit. */
export const bar = (part, title) => h(`span.bar${part > 0.95 ? '.problem' : part > 0.8 ? '.warning' : ''}`, { '--part': Math.min(1, part), title })

/** A key as a person reads it, whatever it holds. */
export const keyText = (bytes, empty = '(all keys)') =>
  bytes.length ? h('bdi.key', null, spell(bytes)) : h('span.quiet', null, empty)

export function wholeCharacters(bytes) {
  let end = bytes.length
  while (end > 0 && end > bytes.length - 4 && (bytes[end - 1] & 0xc0) === 0x80) end--
  return bytes.subarray(0, end > 0 && bytes[end - 1] >= 0xc0 ? end - 1 : end)
}

/** The start of a value, in one line. */
export function preview(value) {
  const text = spell(value.length > 80 ? wholeCharacters(value.subarray(0, 80)) : value)
  return h('bdi.key', null, value.length === 0 ? '(empty)' : text.slice(0, 80) + (value.length > 80 || text.length > 80 ? '…' : ''))
}

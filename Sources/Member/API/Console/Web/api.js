// Calls to the API of etcd: its JSON gateway and the pages of members. The console may do what these allow its user, and no more.

import { ago, fromBase64, joined, toBase64 } from './text.js'

export class Failure extends Error {
  constructor(text, status, code, hint = '') {
    super(text)
    this.status = status
    this.code = code
    this.hint = hint
  }
  /** The request needs a user, or another one. */
  get needsSignIn() {
    return this.status === 401 || /user name is empty|invalid auth token|revision of auth store/.test(this.message)
  }
  get isForbidden() { return /permission denied/.test(this.message) }
}

// The session lasts as long as the tab.

export const session = {
  user: sessionStorage.getItem('user') ?? '',
  token: sessionStorage.getItem('token') ?? '',
  /** The user that the browser's client certificate names, if there is one. A token takes precedence. */
  certificateUser: '',
  /** The server is a proxy with tenants. It identifies callers by certificate, even those that are not users at the members. */
  hasTenants: false,
  /** Called when a request needs a sign-in. */
  onNeeded: () => {},
}

export async function signIn(user, password) {
  session.token = ''
  const reply = await call('auth/authenticate', { name: user, password })
  session.user = user
  session.token = reply.token
  sessionStorage.setItem('user', user)
  sessionStorage.setItem('token', reply.token)
}

export function signOut() {
  session.user = session.token = ''
  sessionStorage.clear()
}

// A browser presents its certificate for any web page. Servers use it only with this header, which other origins cannot send.
const useCertificate = { 'x-etcd-use-certificate': 'true' }
const isSecure = location.protocol === 'https:'
let certificateCheck

/** Sets `session.certificateUser`. The server is asked once, and again only if it could not answer. */
export function checkCertificate() {
  if (!isSecure) return Promise.resolve()
  return certificateCheck ??= fetch('console/user', { cache: 'no-store', headers: useCertificate, ...patience() })
    .then(async reply => {
      if (reply.ok) session.certificateUser = (await reply.json()).user
      else if (reply.status === 503) certificateCheck = null
    })
    .catch(() => { certificateCheck = null })
}

// Requests. Paths are relative, so that the console also works below a path of another server.

/** Has an event for each reply that a mirror has served during an outage, with its maximum age in seconds. */
export const staleReplies = new EventTarget()

async function request(path, options = {}) {
  const headers = { ...options.headers }
  // The proxy's own state is needed most when no member answers.
  if (isSecure && !session.token && path !== 'console/proxy') await checkCertificate()
  if (session.token) headers.authorization = session.token
  else if (session.certificateUser || session.hasTenants) Object.assign(headers, useCertificate)
  let reply
  try {
    reply = await fetch(path, { cache: 'no-store', credentials: 'same-origin', ...options, headers })
  } catch (error) {
    if (error.name === 'AbortError') throw error
    throw new Failure('The server is not responding.', 0)
  }
  clockOffset = Date.parse(reply.headers.get('date')) - Date.now() || clockOffset
  const staleSeconds = Number(reply.headers.get('etcd-stale-seconds'))
  if (staleSeconds > 0) staleReplies.dispatchEvent(new CustomEvent('reply', { detail: staleSeconds }))
  if (reply.ok) return reply
  const text = await reply.text()
  let problem = {}
  try { problem = JSON.parse(text) } catch { /* The pages reply in plain text. */ }
  // The common name of the client certificate did not count as a user, so this request was anonymous.
  if (text.startsWith('CommonName of client')) problem.message = 'etcdserver: user name is empty'
  const failure = new Failure(problem.message ?? problem.error ?? (text.trim().slice(0, 300) || reply.statusText), reply.status, problem.code, problem.hint)
  // The refusal of a request from before a sign-in says nothing about the new session.
  const isOutdated = session.token && headers.authorization !== session.token
  if (failure.needsSignIn && !isOutdated && !path.endsWith('auth/authenticate')) session.onNeeded(failure)
  throw failure
}

/** Ends a request to a server that stands still. A member waits up to four seconds for the others. */
export const patience = () => ({ signal: AbortSignal.timeout(6000) })

/** A page in JSON. */
export const page = async path => (await request(path, patience())).json()

let isMember = false

/** Whether this proxy is readonly, and its members with their last errors. Null at a member, and without an answer. */
export async function proxyState() {
  return isMember ? null : page('console/proxy').catch(error => {
    isMember = error.status === 404
    return null
  })
}

/** A call of the JSON gateway: `call('kv/range', {key})`. */
export async function call(method, message = {}, options = {}) {
  const reply = await request(`v3/${method}`, { method: 'POST', body: JSON.stringify(message), ...options })
  return reply.json()
}

/** Calls for pairs of unknown size. It asks for as many as make a reply of about a megabyte, and gives up one that is far larger. */
export class Pace {
  limit = 16

  constructor(most) { this.most = most }

  /** `messageOf` makes the request for a number of pairs. */
  async call(method, messageOf, signal) {
    for (;;) {
      const reader = (await request(`v3/${method}`, { method: 'POST', body: JSON.stringify(messageOf(this.limit)), signal })).body.getReader()
      const parts = []
      for (let bytes = 0; bytes < 8 << 20 || this.limit === 1;) {
        const { done, value } = await reader.read()
        if (done) {
          this.limit = Math.max(1, Math.min(this.most, this.limit * 4, Math.floor(this.limit * (1 << 20) / bytes)))
          return JSON.parse(await new Blob(parts).text())
        }
        parts.push(value)
        bytes += value.length
      }
      await reader.cancel()
      this.limit = Math.ceil(this.limit / 8)
    }
  }
}

// Time

let clockOffset = 0

/** Seconds since 1970 by the server's clock. Its replies tell whole seconds only, so the browser's counts where both agree. */
export const now = () => (Date.now() + (Math.abs(clockOffset) > 5000 ? clockOffset : 0)) / 1000

const times = new Map()

/** About when a revision was written; null if the member does not know. */
export async function timeOf(revision) {
  if (times.size > 10000) times.clear()
  const time = times.get(revision) ?? await page(`diagnosis/revision?revision=${revision}`).then(reply => reply.timeSeconds, () => null)
  if (time) times.set(revision, time)
  return time
}

/** The age of each revision as a text, or null. Those between two of equal age need no request. */
export async function agesOf(revisions) {
  const sorted = [...new Set(revisions)].sort((a, b) => a - b)
  const ages = []
  const read = async place => {
    const time = await timeOf(sorted[place])
    ages[place] = time && ago(now() - time)
  }
  const between = async (first, last) => {
    if (last - first < 2) return
    if (ages[first] === ages[last]) return ages.fill(ages[first], first, last)
    const middle = (first + last) >> 1
    await read(middle)
    await Promise.all([between(first, middle), between(middle, last)])
  }
  if (sorted.length) await Promise.all([...new Set([0, sorted.length - 1])].map(read)).then(() => between(0, sorted.length - 1))
  return new Map(sorted.map((revision, place) => [revision, ages[place]]))
}

// Leases

/** By lease, the client that last used it at any member. A proxy that renews for others counts only if no other is known. */
export async function clientsOf(leases) {
  const uses = []
  const unique = [...new Set(leases)]
  // Members accept so many at a time.
  for (let first = 0; first < unique.length; first += 200) {
    const { members } = await page(`console/clients?leases=${unique.slice(first, first + 200).join(',')}`)
    uses.push(...members.flatMap(({ name, page }) => (page ?? []).map(use => ({ ...use, member: name }))))
  }
  uses.sort((a, b) => (b.forwardedFor === '') - (a.forwardedFor === '') || b.milliseconds - a.milliseconds)
  return new Map(uses.map(use => [use.lease, use]))
}

// Keys

/** The smallest key behind this one. */
export const after = key => joined(key, Uint8Array.of(0))

/** The end of the range of all keys with this prefix. */
export function endOf(prefix) {
  for (let last = prefix.length - 1; last >= 0; last--) {
    if (prefix[last] === 0xff) continue
    const end = prefix.slice(0, last + 1)
    end[last]++
    return end
  }
  return Uint8Array.of(0)
}

/** The fields of a request for all keys that begin with `prefix`, or for those from `from` on. */
export const rangeOf = (prefix, from = prefix) =>
  ({ key: toBase64(from.length ? from : Uint8Array.of(0)), range_end: toBase64(endOf(prefix)) })

export function pairOf(raw) {
  return {
    key: fromBase64(raw.key), value: fromBase64(raw.value), version: Number(raw.version ?? 0),
    created: Number(raw.create_revision ?? 0), modified: Number(raw.mod_revision ?? 0), lease: raw.lease ?? '0',
  }
}

/** One key as it is, or was at a revision; null if it does not exist. */
export async function get(key, revision = 0) {
  const reply = await call('kv/range', { key: toBase64(key), revision })
  return reply.kvs?.length ? pairOf(reply.kvs[0]) : null
}

/** The pairs of a range in pages. `total` counts those of the page and all behind it. */
export async function* pairsOf(range, { revision = 0, signal }) {
  const pace = new Pace(2000)
  for (let key = range.key; key;) {
    const reply = await pace.call('kv/range', limit => ({ ...range, key, revision, limit }), signal)
    const pairs = (reply.kvs ?? []).map(pairOf)
    yield { pairs, total: Number(reply.count ?? 0) }
    key = reply.more && toBase64(after(pairs.at(-1).key))
  }
}

/** Changes a key only if nobody else has since `modified`: 0 for a new key. Returns false if somebody has. */
async function change(key, modified, operation) {
  const compare = [{ key: toBase64(key), target: 'MOD', result: 'EQUAL', mod_revision: modified }]
  return (await call('kv/txn', { compare, success: [operation] })).succeeded === true
}

export const put = (key, value, modified) => change(key, modified, {
  request_put: { key: toBase64(key), value: toBase64(value), ignore_lease: modified > 0 },
})

export const remove = (key, modified) => change(key, modified, { request_delete_range: { key: toBase64(key) } })

/** Follows the changes of a range until `signal` aborts. `changed` gets the events of one revision or more. */
export async function watch(range, startRevision, signal, changed) {
  const body = JSON.stringify({ create_request: { ...range, start_revision: startRevision } })
  const reply = await request('v3/watch', { method: 'POST', body, signal })
  const reader = reply.body.getReader()
  let rest = new Uint8Array()
  for (;;) {
    const { done, value } = await reader.read()
    if (done) throw new Failure('The watch has ended.', 0)
    rest = joined(rest, value)
    for (let end; (end = rest.indexOf(10)) >= 0; rest = rest.slice(end + 1)) {
      const line = JSON.parse(new TextDecoder().decode(rest.subarray(0, end)))
      if (line.error) throw new Failure(line.error.message, line.error.http_code, line.error.grpc_code)
      const result = line.result ?? {}
      if (result.canceled) throw new Failure(result.cancel_reason || 'The watch was canceled.', 0)
      const events = (result.events ?? []).map(event => ({ isDeletion: event.type === 'DELETE', ...pairOf(event.kv) }))
      if (events.length) changed(events)
    }
  }
}

/** What the signed-in user may do with keys: a list of ranges, or null for everything. */
export async function rights() {
  await checkCertificate()
  const name = session.token ? session.user : session.certificateUser
  if (!name) return null
  const { roles = [] } = await call('auth/user/get', { name })
  if (roles.includes('root')) return null
  const lists = await Promise.all(roles.map(role => call('auth/role/get', { role })))
  return lists.flatMap(list => list.perm ?? []).map(({ key, range_end, permType }) => ({
    key: fromBase64(key), end: fromBase64(range_end), reads: ['READ', 'READWRITE'].includes(permType ?? 'READ'), writes: permType === 'WRITE' || permType === 'READWRITE',
  }))
}

export function compare(a, b) {
  for (let place = 0; place < Math.min(a.length, b.length); place++) if (a[place] !== b[place]) return a[place] - b[place]
  return a.length - b.length
}

export function mayWrite(ranges, key) {
  return ranges === null || ranges.some(({ key: first, end, writes }) => writes && (
    end.length === 0 ? compare(first, key) === 0
      : compare(first, key) <= 0 && (end.length === 1 && end[0] === 0 || compare(key, end) < 0)))
}

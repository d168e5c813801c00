// Leases: how long each still lives, who renews it, and the keys that go with it.

import { call, clientsOf } from './api.js'
import { count, duration, fromBase64, h, keyText, leaseText, plural, show, toKey } from './text.js'

// Each lease is a request of its own.
const leasesOfPage = 50
const shownKeys = 5

export class Leases {
  constructor(main) {
    this.section = h('section', { 'aria-label': 'Leases' }, h('h2', null, 'Leases'), h('p.quiet', null, 'Reading …'))
    main.replaceChildren(this.section)
    this.shown = leasesOfPage
    this.polls = [{ every: 10, run: () => this.read() }]
  }

  async read() {
    try {
      const { leases = [] } = await call('lease/leases')
      const known = await Promise.all(leases.slice(0, this.shown).map(({ ID }) => call('lease/timetolive', { ID, keys: true }).catch(error => ({ ID, error }))))
      const clients = await clientsOf(known.map(({ ID }) => ID)).catch(() => null)
      // One that has ended since then has a time of -1.
      this.draw(leases.length, known.filter(lease => lease.error || Number(lease.TTL ?? 0) >= 0), clients)
    } catch (error) {
      show(this.section, h('h2', null, 'Leases'), h('p.error', { role: 'alert' }, error.isForbidden ? 'You do not have permission to list leases.' : error.message))
    }
  }

  /** @param clients null for those who may not know them. */
  draw(total, leases, clients) {
    const head = (text, kind = 'th') => h(kind, { scope: 'col' }, text)
    show(this.section, h('header', null, h('h2', null, plural(total, 'lease'))),
      total === 0 && h('p.quiet', null, 'There are no leases. Keys attached to a lease are deleted when the lease expires.'),
      total > 0 && h('table.wide.leases', null,
        h('thead', null, h('tr', null, head('Lease'), head('Expires in', 'th.number'), head('Granted TTL', 'th.number'), clients && head('Client'), head('Keys'))),
        h('tbody', null, leases.map(lease => this.row(lease, clients)))),
      total > this.shown && h('p.buttons', null, h('button.plain', { type: 'button', onclick: () => { this.shown += leasesOfPage; this.read() } }, 'Show more')))
  }

  row({ ID, TTL = 0, grantedTTL = 0, keys = [], error }, clients) {
    const name = h('td', null, h('b.key', null, leaseText(ID)))
    if (error) return h('tr', null, name, h('td.quiet', { colspan: 4 }, error.isForbidden ? 'You do not have permission to read all attached keys.' : error.message))
    return h('tr', null, name, h('td.number', { 'data-label': 'Expires in' }, duration(Number(TTL))), h('td.number', { 'data-label': 'Granted TTL' }, duration(Number(grantedTTL))),
      clients && h('td.long', { 'data-label': 'Client' }, clientText(clients.get(ID))),
      h('td.long', { 'data-label': 'Keys' }, keys.slice(0, shownKeys).map(fromBase64).map(key => h('div', null, h('a', { href: toKey(key) }, keyText(key)))),
        keys.length === 0 && h('span.quiet', null, 'none'), keys.length > shownKeys && h('small', null, `and ${count(keys.length - shownKeys)} more`)))
  }
}

/** Who last used a lease: name and address, and the way that it came. */
export function clientText(use) {
  if (!use) return h('span.quiet', { title: 'No reachable member has seen a renewal of this lease. Go etcd members do not report renewals.' }, 'unknown')
  const { name, address, forwardedFor, member } = use
  const own = address || 'a local socket'
  return [name && [h('b', null, h('bdi', null, name)), ' at '], h('bdi', null, forwardedFor || own),
    h('small', null, forwardedFor ? `through the proxy at ${own}, to ${member}` : `${forwardedFor === '' ? 'a proxy, ' : ''}connected to ${member}`)]
}

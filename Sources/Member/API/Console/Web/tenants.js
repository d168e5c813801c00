// Tenants: the usage of each against its limits, the fullest first.

import { page, patience } from './api.js'
import { bar, bytesOf, count, h, keyText, plural, show, size } from './text.js'

// Redrawing a thousand rows at every poll would make the page sluggish.
const tenantsOfPage = 50
const shownUsers = 3

/** Whether this is a proxy with tenants. The request has no token, so that such a proxy can answer without a member. */
export async function servesTenants() {
  const reply = await fetch('proxy/tenants', { cache: 'no-store', ...patience() }).catch(() => null)
  reply?.body?.cancel()
  return [200, 401, 403].includes(reply?.status) && /json/.test(reply.headers.get('content-type'))
}

export class Tenants {
  constructor(main) {
    this.head = h('div', null, h('h2', null, 'Tenants'), h('p.quiet', null, 'Reading …'))
    this.filter = h('input', {
      name: 'filter', type: 'search', placeholder: 'Name, prefix or user', 'aria-label': 'Filter tenants',
      autocapitalize: 'none', autocomplete: 'off', spellcheck: 'false', oninput: () => this.draw(tenantsOfPage),
    })
    this.list = h('div')
    this.body = h('section', { 'aria-label': 'Usage', hidden: true }, h('div.path', { role: 'search' }, this.filter), this.list)
    main.replaceChildren(h('section', { 'aria-label': 'Tenants' }, this.head), this.body)
    this.shown = tenantsOfPage
    this.polls = [{ every: 5, run: () => this.read() }]
  }

  async read() {
    try {
      const { tenants, problem, revision, compactedRevision } = await page('proxy/tenants')
      this.tenants = tenants.map(withUsage).sort((a, b) => b.fullest - a.fullest || byName(a.name, b.name))
      show(this.head, h('h2', null, plural(tenants.length, 'tenant')),
        problem ? h('p.error', { role: 'alert' }, `Usage is unknown or out of date: ${problem}`) : null,
        h('p.quiet', null, 'Size, keys and leases cover the whole cluster. Watches and requests are those of this proxy. ',
          !problem && revision > 0 && `The store is at revision ${count(revision)}, and ${
            compactedRevision > 0 ? `is compacted up to ${count(compactedRevision)}` : 'has not been compacted'}.`))
      this.draw(this.shown)
      this.body.hidden = false
    } catch (error) {
      this.body.hidden = true
      show(this.head, h('h2', null, 'Tenants'), h('p.error', { role: 'alert' }, error.status === 404 ? 'Only a proxy with a tenants file has tenants.' : error.message),
        error.status === 403 && h('p', null, 'Sign in as an admin or as a user of a tenant, or connect with the certificate of one.'))
    }
  }

  draw(shown) {
    this.shown = shown
    const wanted = this.filter.value.trim().toLowerCase()
    const found = this.tenants.filter(({ name, prefix, users }) => [name, prefix, ...users].some(text => text.toLowerCase().includes(wanted)))
    const heads = ['Size', 'Keys', 'Leases', 'Watches', 'Write limit', 'Compacted to', 'Requests']
    show(this.list, found.length === 0 ? h('p.quiet', null, 'No tenant matches.')
      : h('div.scroll', null, h('table.wide.tenants', null,
        h('thead', null, h('tr', null, h('th', { scope: 'col' }, 'Tenant'), heads.map(head => h('th.number', { scope: 'col' }, head)))),
        h('tbody', null, found.slice(0, shown).map(row)))),
    found.length > shown && h('p.buttons', null,
      h('button.plain', { type: 'button', onclick: () => this.draw(shown + tenantsOfPage) }, 'Show more'),
      h('span.quiet', null, `${count(shown)} of ${count(found.length)}, the closest to a limit first`)))
  }
}

const byName = new Intl.Collator('en', { numeric: true }).compare

/** Adds `usage`, in which an amount that is not measured is null, and `fullest`, the largest used fraction of a limit. */
function withUsage(tenant) {
  const measured = amount => tenant.isMeasured ? amount : null
  const usage = [
    { label: 'Size', used: measured(tenant.bytes), limit: tenant.maxBytes, format: size },
    { label: 'Keys', used: measured(tenant.keys), limit: tenant.maxKeys, format: count },
    { label: 'Leases', used: measured(tenant.leases), limit: tenant.maxLeases, format: count },
    { label: 'Watches', used: tenant.watches, limit: tenant.maxWatches, format: count },
  ]
  return { ...tenant, usage, fullest: Math.max(...usage.map(({ used, limit }) => used && limit ? used / limit : 0)) }
}

const cell = (label, ...content) => h('td.number', { 'data-label': label }, content)
const quiet = text => h('span.quiet', null, text)

function row(tenant) {
  const { name, prefix, sameKeysAs, isReadOnly, users, usage, writeBytesPerSecond, compactedRevision, isMeasured } = tenant
  return h('tr', null,
    h('td.long', null, h('b', null, h('bdi', null, name)), ' ', isReadOnly && h('span.badge.plain', null, 'readonly'),
      h('small', null, keyText(bytesOf(prefix)), sameKeysAs && [' of ', h('bdi', null, sameKeysAs)]),
      h('small', null, h('bdi', null, users.slice(0, shownUsers).join(', ')), users.length > shownUsers && ` and ${count(users.length - shownUsers)} more`)),
    usage.map(usageCell),
    cell('Write limit', writeBytesPerSecond > 0 ? `${size(writeBytesPerSecond)}/s` : quiet('none')),
    cell('Compacted to', compactedRevision > 0 ? count(compactedRevision) : quiet(isMeasured ? 'never' : 'unknown')),
    cell('Requests', count(tenant.requests), ['queued', 'delayed', 'rejected'].map(kind => tenant[kind] > 0 && h('small', null, `${count(tenant[kind])} ${kind}`))))
}

function usageCell({ label, used, limit, format }) {
  const amount = used === null ? quiet('unknown') : format(used)
  if (!limit) return cell(label, amount, h('small', null, 'no limit'))
  if (used === null) return cell(label, amount, h('small', null, `of ${format(limit)}`))
  return cell(label, amount, h('small', null, `${Math.floor(used * 100 / limit)} % of ${format(limit)}`), bar(used / limit))
}

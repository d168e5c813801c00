// The proxy that serves this page: its mode, endpoints, mirror and last reload. None of it needs a member.

import { page } from './api.js'
import { sign } from './overview.js'
import { ago, count, duration, h, plural, show, span } from './text.js'

export class ProxyView {
  constructor(main) {
    this.state = h('section.state.note', { 'aria-live': 'polite' }, h('h1', null, 'Reading …'))
    this.summary = h('section', { 'aria-label': 'Proxy', hidden: true })
    this.endpoints = h('section', { 'aria-label': 'Endpoints', hidden: true })
    main.replaceChildren(this.state, this.summary, this.endpoints)
    this.polls = [{ every: 2, run: () => this.read() }]
  }

  async read() {
    const { details, error } = await page('console/proxy').catch(error => ({ error }))
    this.summary.hidden = this.endpoints.hidden = !details
    if (details) this.draw(details)
    else if (!error) this.drawState('note', 'This proxy does not show its state to clients')
    else if (error.status === 404) this.drawState('note', 'This server is not a proxy')
    else this.drawState('problem', 'The state of the proxy cannot be read', [error.message])
  }

  drawState(kind, title, lines = []) {
    this.state.className = `state ${kind}`
    show(this.state, sign(kind), h('h1', null, title), lines.map(line => h('p', null, line)))
  }

  draw({ mode, endpoints, mirror, lastReload, findings }) {
    const worst = findings.find(({ severity }) => severity !== 'note')
    this.drawState(worst?.severity ?? 'good', `The proxy ${worst?.text ?? 'is healthy'}`, findings.filter(each => each !== worst).map(({ text }) => `It ${text}.`))
    show(this.summary, h('dl.facts', null, fact('Mode', mode.join(', ')),
      mirror && [fact('Mirror', mirror.state), fact('Mirror age', 'ageSeconds' in mirror ? `at most ${duration(mirror.ageSeconds)}` : 'unknown')],
      mirror?.prefixes?.map(({ prefix, keys }) => fact(prefix === 'all' ? 'Mirrored keys' : `Mirrored keys under ${prefix}`, keys === undefined ? 'no copy yet' : count(keys))),
      fact('Last reload', lastReload ? `${lastReload.succeeded ? 'succeeded' : 'failed'} ${ago(lastReload.ageSeconds)}` : 'none')))
    const total = endpoints.reduce((sum, { requests }) => sum + requests, 0)
    show(this.endpoints, h('header', null, h('h2', null, plural(endpoints.length, 'endpoint')), h('span.quiet.small', null, 'requests of the last 1 to 2 minutes')),
      h('div.scroll', null, h('table.wide.endpoints', null,
        h('thead', null, h('tr', null, ['Endpoint', 'State', 'Latency', 'Share of requests', 'Last error'].map(head => h('th', { scope: 'col' }, head)))),
        h('tbody', null, endpoints.map(endpoint => row(endpoint, total))))))
  }
}

const fact = (name, value) => h('div', null, h('dt', null, name), h('dd', null, value))

function row({ name, url, address, role, state, latencySeconds, requests, lastError, lastErrorAgeSeconds }, total) {
  const kind = { healthy: '', unknown: '.quiet', late: '.warning' }[state] ?? '.problem'
  return h('tr', null,
    h('td', null, h('b', null, name), ' ', role && h('span.badge', null, role), h('small', null, url, address && ` (${address})`)),
    h(`td${kind}`, { 'data-label': 'State' }, state),
    h('td', { 'data-label': 'Latency' }, latencySeconds === undefined ? '–' : span(latencySeconds * 1e6)),
    h('td', { 'data-label': 'Share of requests' }, total ? [`${Math.round(requests * 100 / total)} %`, h('small', null, `${count(requests)} of ${count(total)}`)] : '–'),
    h('td.long', { 'data-label': 'Last error' }, lastError ? [lastError, h('small', null, ago(lastErrorAgeSeconds))] : '–'))
}

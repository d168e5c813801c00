// The state of the cluster: what is wrong and what to do, the members, their last hour, what fills the store, and who uses it.

import { call, page, patience, proxyState } from './api.js'
import { eventList } from './events.js'
import { Plot } from './plots.js'
import { bar, capital, count, duration, fromBase64, h, keyText, plural, quoted, rate, refusal, show, size, span, spell, toFolder } from './text.js'

// Seldom enough to cost a busy member next to nothing.
const secondsOfState = 5
const secondsOfLoad = 3
const secondsOfSpace = 15
const shownEvents = 5

const signs = { good: '✓', note: 'i', warning: '!', problem: '✕' }
const words = { good: 'well', note: 'Note', warning: 'Warning', problem: 'Problem' }
export const sign = kind => h(`span.sign.${kind}`, { title: words[kind] }, signs[kind])

const backupText = backup => !backup ? 'Backups: unknown' : !backup.restorableSeconds ? 'No backup can be restored'
  : `Restorable to ${new Date(backup.restorableSeconds * 1000).toISOString().slice(0, 19)}Z`

const phaseText = ({ phase, transfer }) => !transfer ? phase
  : `${phase}, ${size(transfer.receivedBytes)}${transfer.totalBytes ? ` of ${size(transfer.totalBytes)}` : ''}`

const releaseNote = ({ release }) => release && h('small', null, `etcd-swift ${release}`)

/** The last hour of each member, by the number of the step. */
class History {
  members = new Map()
  stepSeconds = 5
  latest = 0

  /** The time from which on something is missing. */
  get since() { return this.latest && !this.isPartial ? (this.latest - 2) * this.stepSeconds : 0 }

  add(reply) {
    const wasWhole = this.since === 0
    this.isPartial = false
    for (const { id, name, page } of reply.members) {
      const steps = this.members.get(id)?.steps ?? new Map()
      this.members.set(id, { name, steps })
      if (!page) continue
      // A member that answers for the first time has an hour of its own.
      if (!steps.size && !wasWhole) this.isPartial = true
      this.stepSeconds = page.step
      const newest = Math.round(page.end / page.step)
      this.latest = Math.max(this.latest, newest)
      page.reads.forEach((_, place) => {
        // Null: the member did not run.
        const row = { requests: page.reads[place] === null ? null : (page.reads[place] + page.writes[place] + page.others[place]) / page.step }
        for (const name of ['requestTail', 'syncMedian', 'syncTail', 'leaderChanges']) row[name] = page[name][place]
        // No request, no time.
        if (!row.requests) row.requestTail = null
        if (!row.syncTail) row.syncMedian = row.syncTail = null
        steps.set(newest - page.reads.length + 1 + place, row)
      })
      for (const step of steps.keys()) if (step <= this.latest - 720) steps.delete(step)
    }
  }

  /** The values of a figure in the last `length` steps, a line for each member. */
  lines(figure, length, colors) {
    return [...this.members].sort((a, b) => a[1].name.localeCompare(b[1].name, 'en', { numeric: true })).map(([id, { name, steps }]) => ({
      name: name || id, color: colors.get(id) ?? 'line-7',
      values: Array.from({ length }, (_, place) => steps.get(this.latest - length + 1 + place)?.[figure] ?? null),
    }))
  }

  leaderChanges(length) {
    const marks = new Set()
    for (const { steps } of this.members.values()) {
      for (const [step, row] of steps) {
        // A member that starts counts the leader that it finds.
        const hasRun = typeof steps.get(step - 1)?.requests === 'number'
        if (row.leaderChanges && hasRun && step > this.latest - length) marks.add(step)
      }
    }
    return [...marks].map(step => ({ place: step - this.latest + length - 1, text: 'another leader' }))
  }

  latestOf(id) {
    const steps = this.members.get(id)?.steps
    return steps?.get(this.latest) ?? steps?.get(this.latest - 1)
  }
}

const history = new History()
let minutes = 10

/** The members and events of the last answer, for the time when none comes. */
let lastKnown = []
let lastEvents = []

function remember({ members, events = [] }, proxy) {
  lastEvents = events.slice(-shownEvents)
  lastKnown = members.map(({ id, name, clientURLs, facts, error, roundTripSeconds }) => ({
    id, name: name || id, urls: clientURLs ?? [], error, isLeader: facts?.leader === id, isServer: !proxy && roundTripSeconds === 0,
    seen: facts ? Date.now() : lastKnown.find(known => known.id === id)?.seen,
  }))
}

export class Overview {
  constructor(main) {
    this.plots = {
      requests: new Plot('Requests per second', 'Client requests received by each member', rate),
      requestTail: new Plot('p99 request latency', '99th percentile, measured inside the member', span),
      syncMedian: new Plot('Median fsync', 'Median latency of disk writes', span),
      syncTail: new Plot('p99 fsync', '99th percentile latency of disk writes', span),
    }
    this.state = h('section.state', { 'aria-live': 'polite' })
    this.findings = h('section', { 'aria-label': 'Findings', hidden: true })
    this.members = h('section', { 'aria-label': 'Members' })
    this.events = h('section', { 'aria-label': 'Events' })
    this.range = h('span.choice', { role: 'group', 'aria-label': 'Time range' })
    this.space = h('section', { 'aria-label': 'Store' })
    this.prefixes = h('section', { 'aria-label': 'Busiest keys' })
    this.clients = h('section', { 'aria-label': 'Busiest clients' })
    this.activity = h('section', { 'aria-label': 'Activity', hidden: true }, h('header', null, h('h2', null, 'Activity'), this.range),
      h('div.plots', null, Object.values(this.plots).map(plot => plot.element)))
    main.replaceChildren(this.state, this.findings, this.members, this.events, this.activity, this.space, h('div.pair', null, this.prefixes, this.clients))
    show(this.state, h('h1', null, 'Querying the members …'))
    this.drawRange()
    this.polls = [{ every: secondsOfState, run: () => this.readState() }, { every: secondsOfLoad, run: () => this.readLoad() },
      { every: secondsOfSpace, run: () => this.readSpace() }]
  }

  // The state

  async readState() {
    const activity = page(`console/activity?since=${history.since}`).then(reply => history.add(reply), () => {})
    try {
      this.facts = await page('diagnosis/cluster').catch(error => {
        if (error.isForbidden) return publicFacts('Unknown. Only users with the root role can view its state.')
        // Behind this proxy are members of Go etcd.
        if (error.status === 404) return publicFacts('The state of this member is unknown.')
        throw error
      })
      await activity
      this.proxy ??= await proxyState()
      remember(this.facts, this.proxy)
      this.draw()
    } catch (error) {
      this.state.className = 'state problem'
      document.title = `${signs.problem} etcd`
      this.findings.hidden = true
      show(this.state, sign('problem'), h('h1', null, error.needsSignIn ? 'Sign in to see the state of this cluster' : 'The state of the cluster cannot be read'),
        h('p', null, error.needsSignIn ? 'Authentication is enabled.' : error.message))
      if (!error.needsSignIn) this.drawLastKnown(await proxyState(), error)
    }
  }

  /** No member answers this page: the members as it last saw them, and as the proxy knows them. */
  drawLastKnown(proxy, error) {
    const rows = lastKnown.map(member => ({ ...member, error: member.isServer ? `${error.message} This page was loaded from that server.` : member.error }))
    for (const { name, url, error } of proxy?.endpoints ?? []) {
      const row = rows.find(row => row.urls.includes(url) || row.name === name)
      if (row) row.error = error || row.error
      else rows.push({ name, urls: [url], error })
    }
    rows.sort((a, b) => a.name.localeCompare(b.name, 'en', { numeric: true }))
    this.drawEvents()
    const link = url => h('small', null, /^https?:\/\//.test(url) ? h('a', { href: url }, url) : url)
    show(this.members, rows.length > 0 && [h('h2', null, 'Last known members'),
      h('table.wide.known', null, h('thead', null, h('tr', null, ['Member', 'Last seen', 'Last error'].map(head => h('th', { scope: 'col' }, head)))),
        h('tbody', null, rows.map(row => h('tr', null,
          h('td', null, h('b', null, row.name), ' ', row.isLeader && h('span.badge.plain', null, 'was leader'), row.urls.map(link)),
          h('td', { 'data-label': 'Last seen' }, row.seen ? new Date(row.seen).toLocaleTimeString('en-GB') : '–'),
          row.error ? h('td.long.problem', { 'data-label': 'Last error' }, row.error) : h('td.long.quiet', { 'data-label': 'Last error' }, 'None recorded. The member may still be running; try its address.'))))),
      h('p.quiet', null, 'To check each member directly and get recommendations, run:', h('code.command', null, `etcdctl --endpoints=${quoted(rows.flatMap(row => row.urls).join(','))} doctor`))])
  }

  draw() {
    const { members } = this.facts
    // Equal findings of several members as one.
    const findings = this.facts.mergedFindings
    members.sort((a, b) => a.name.localeCompare(b.name, 'en', { numeric: true }))
    this.colors = new Map(members.map(({ id }, place) => [id, `line-${place % 7 + 1}`]))
    this.drawState(members, findings)
    this.findings.hidden = findings.length === 0
    show(this.findings, h('ul.findings', null, findings.map(finding => h('li', null, sign(finding.severity), h('div', null, said(finding)),
      finding.remedy.length > 0 && h('ul.remedy', null, finding.remedy.map(({ text, command }) =>
        h('li', null, text && withCode(`${capital(text)}${command ? ':' : '.'}`), command && h('code.command', null, command))))))))
    this.drawMembers(members)
    this.drawEvents()
    this.drawPlots()
    this.drawSpace()
  }

  drawEvents() {
    show(this.events, lastEvents.length > 0 && [h('header', null, h('h2', null, 'Recent events'), h('a', { href: '#/events' }, 'All events')),
      eventList(lastEvents, this.proxy)])
  }

  drawState(members, findings) {
    const answering = members.filter(member => member.facts)
    const { isPublic, failureTolerance } = this.facts
    // Without a term, all that is known of a member is that it runs.
    const isUnknown = isPublic || failureTolerance === undefined && members.some(({ facts }) => facts && !Number(facts.term))
    const worst = ['problem', 'warning'].find(kind => findings.some(finding => finding.severity === kind)) ?? (isUnknown ? 'note' : 'good')
    const leader = members.find(member => answering.some(({ facts }) => parseInt(facts.leader, 16) && facts.leader === member.id))
    const number = findings.filter(finding => finding.severity === worst).length
    const refusesWrites = findings.some(({ severity, subject }) => severity === 'problem' && subject === 'alarm')
    const title = !leader ? 'No leader: the cluster accepts no writes'
      : refusesWrites ? 'The cluster refuses writes'
      : worst === 'problem' ? `The cluster works, but has ${plural(number, 'problem')}`
      : worst === 'warning' ? `The cluster works; ${plural(number, 'thing needs', 'things need')} your attention`
      : isUnknown ? 'The health of the cluster is unknown' : 'The cluster is healthy'
    this.state.className = `state ${leader ? worst : 'problem'}`
    document.title = `${leader ? signs[worst] : signs.problem} etcd`
    show(this.state, sign(leader ? worst : 'problem'), h('h1', null, title),
      h('p.quiet', null, isPublic ? plural(members.length, 'member')
        : `${answering.length} of ${plural(members.length, 'member')} reachable`,
        leader && `, ${leader.name || leader.id} leads`,
        answering.length > 0 && `. Revision ${count(Math.max(...answering.map(({ facts }) => facts.revision)))}.`,
        ` Failure tolerance: ${failureTolerance ?? 'unknown'}.`,
        this.proxy && [' You are viewing this cluster through ', this.proxy.details ? h('a', { href: '#/proxy' }, 'a proxy') : 'a proxy', '.']))
  }

  drawMembers(members) {
    const newest = Math.max(0, ...members.map(({ facts }) => Number(facts?.committedIndex ?? 0)))
    const heads = ['Member', 'Lag', 'Requests', 'Median fsync', 'p99 fsync', 'Store', 'Disk', 'Memory', 'Version', 'Uptime']
    show(this.members, h('header', null, h('h2', null, 'Members')), h('div.scroll', null, h('table.wide', null,
      h('thead', null, h('tr', null, heads.map((head, place) => h(place ? 'th.number' : 'th', { scope: 'col' }, head)))),
      h('tbody', null, members.map(member => this.memberRow(member, newest))))))
  }

  memberRow(member, newest) {
    const facts = member.facts
    const status = facts ?? member.process
    const priority = Number(facts?.leaderPriority ?? 1)
    const name = h('td', null, h(`i.swatch.${this.colors.get(member.id)}`), h('b', null, member.name || 'not started yet'), ' ',
      facts?.leader === member.id && h('span.badge', null, 'leader'), member.isLearner && h('span.badge', null, 'learner'),
      member.isWitness && h('span.badge', { title: 'A witness votes, but stores no keys and never becomes leader' }, 'witness'),
      status?.phase && [' ', h('span.badge.plain', { title: status.activity ?? 'The phase of this member' }, phaseText(status))],
      facts?.impairment && [' ', h('span.badge.plain', { title: 'This member is unfit to lead' }, facts.impairment.replace('_', ' '))],
      priority !== 1 && [' ', h('span.badge.plain', { title: 'Leadership is transferred to a member with a higher --leader-priority' }, `priority ${priority}`)],
      h('small', null, member.clientURLs?.join(', ') || member.id), facts?.backupTarget && h('small', null, backupText(facts.backup)))
    if (member.hidden) return h('tr', null, name, h('td.quiet', { colspan: 9 }, member.hidden))
    if (!facts && status) return h('tr', null, name, h('td.long.warning', { colspan: 9 }, withCode(`Not serving: ${status.activity ?? status.phase}`), releaseNote(status)))
    if (!facts) return h('tr', null, name, h('td.problem', { colspan: 9 }, `Unreachable: ${member.error || 'the reason is unknown'}`))
    const behind = newest - Number(facts.appliedIndex)
    const now = history.latestOf(member.id)
    const { store, disk } = facts
    return h('tr', null, name,
      // A witness gets its entries a heartbeat late, on purpose.
      member.isWitness ? figure('Lag', null, '–') : figure('Lag', behind > 5000 && 'warning', behind < 10 ? 'caught up' : `${count(behind)} entries`),
      figure('Requests', null, typeof now?.requests === 'number' ? `${rate(now.requests)}/s` : '–'),
      figure('Median fsync', null, disk?.syncMedianSeconds ? span(disk.syncMedianSeconds * 1e6) : '–'),
      figure('p99 fsync', null, disk?.sync99thPercentileSeconds ? span(disk.sync99thPercentileSeconds * 1e6) : '–'),
      figure('Store', null, store ? size(store.inUseBytes || store.sizeBytes) : member.isWitness ? 'no keys' : '–',
        store?.quotaBytes > 0 && bar(store.inUseBytes / store.quotaBytes, `${percent(store.inUseBytes / store.quotaBytes)} of its quota of ${size(store.quotaBytes)}`)),
      figure('Disk', null, disk?.totalBytes ? `${size(disk.freeBytes)} free` : '–',
        disk?.totalBytes > 0 && bar(1 - disk.freeBytes / disk.totalBytes, `${percent(1 - disk.freeBytes / disk.totalBytes)} of ${size(disk.totalBytes)} are used`)),
      figure('Memory', null, facts.residentBytes ? size(facts.residentBytes) : '–'),
      figure('Version', null, facts.version || '–', releaseNote(facts)),
      figure('Uptime', null, facts.uptimeSeconds ? duration(facts.uptimeSeconds) : '–'))
  }

  drawRange() {
    show(this.range, [10, 60].map(length => h('button.plain', {
      type: 'button', 'aria-pressed': String(length === minutes),
      onclick: () => { minutes = length; this.drawRange(); this.drawPlots() },
    }, length === 60 ? '1 hour' : `${length} minutes`)))
  }

  drawPlots() {
    this.activity.hidden = !history.latest || !this.colors
    if (this.activity.hidden) return
    const length = minutes * 60 / history.stepSeconds
    for (const [figure, plot] of Object.entries(this.plots)) {
      plot.update(history.lines(figure, length, this.colors), history.leaderChanges(length), history.latest * history.stepSeconds, history.stepSeconds)
    }
  }

  // Who uses the store, and for what

  async readSpace() {
    this.spaceReply = await page('console/space').catch(error => error)
    this.drawSpace()
  }

  async readLoad() {
    const load = await page('console/load').catch(error => error)
    if (load instanceof Error) {
      show(this.prefixes, isTold(load) && [h('h2', null, 'Busiest keys'), h('p.quiet', null, refusal(load))])
      show(this.clients, isTold(load) && [h('h2', null, 'Busiest clients'), h('p.quiet', null, refusal(load))])
      return
    }
    const pages = load.members.flatMap(({ page }) => page ?? [])
    show(this.prefixes, busiest('Busiest keys', pages, 'prefixes', name => h('a', { href: toFolder(name) }, keyText(name, '(no prefix)')), true))
    show(this.clients, busiest('Busiest clients', pages, 'clients', clientName, false))
  }

  drawSpace() {
    const space = this.spaceReply
    if (!space) return
    if (space instanceof Error) return show(this.space, isTold(space) && [h('h2', null, 'Storage usage'), h('p.quiet', null, refusal(space))])
    // The fullest member raises the alarm for all.
    const used = store => store.inUseBytes / (store.quotaBytes || Infinity)
    const [store = { sizeBytes: 0, inUseBytes: 0 }] = (this.facts?.members ?? []).flatMap(({ facts }) => facts?.store ?? []).sort((a, b) => used(b) - used(a))
    const { bytes, oldBytes } = space.total
    // The sample does not see the overhead of pages: what is in use is shared among both kinds by what they hold.
    const inUse = store.inUseBytes || bytes + oldBytes
    const part = bytes + oldBytes > 0 ? bytes / (bytes + oldBytes) : 1
    const quota = store.quotaBytes ?? 0
    const parts = [['current', 'Current keys', inUse * part], ['old', 'Old revisions', inUse * (1 - part)],
      ['left', 'Remaining quota', quota - inUse]].filter(([, , bytes]) => bytes > 0)
    show(this.space, h('header', null, h('h2', null, 'Storage usage'), h('span.quiet.small', null, `${plural(space.keys, 'key')}, estimated from a sample`)),
      h('p', null, h('b', null, size(inUse)), quota ? ` of the quota of ${size(quota)}: ${percent(inUse / quota)}.` : ' in use.',
        // Only bytes in use count against the quota.
        store.sizeBytes > inUse * 1.1 && h('span.quiet', null, ` The file size is ${size(store.sizeBytes)}; free pages do not count toward the quota.`)),
      quota > 0 && h('div.fill', { 'aria-hidden': 'true' }, parts.map(([kind, , bytes]) => h(`i.${kind}`, { '--part': bytes / Math.max(quota, inUse) }))),
      h('ul.legend', null, parts.map(([kind, name, bytes]) => h('li', null, quota > 0 && h(`i.swatch.${kind}`), `${name} `, h('b', null, size(bytes))))),
      space.rows.length > 0 && h('div.scroll', null, h('table.named', null,
        h('thead', null, h('tr', null, h('th', { scope: 'col' }, 'Key prefix'), ['Keys', 'Now', 'Old revisions'].map(head => h('th.number', { scope: 'col' }, head)))),
        h('tbody', null, withRest(space.rows.slice(0, 10), space.total).map(row => {
          const name = fromBase64(row.name)
          return h('tr', null, h('td', null, row.isRest ? 'All others' : h('a', { href: toFolder(name) }, keyText(name, '(no slash)'))),
            h('td.number', null, count(row.keys)), h('td.number', null, size(row.bytes)), h('td.number', null, row.oldBytes ? size(row.oldBytes) : '–'))
        })))))
  }
}

/** What every member tells every user: who the members are, and the state of the one that replies. The others get `reason`. */
async function publicFacts(reason) {
  const [list, status] = await Promise.all([call('cluster/member/list', {}, patience()), call('maintenance/status', {}, patience())])
  const hex = id => BigInt(id ?? 0).toString(16)
  const own = hex(status.header.member_id)
  // Go etcd has no such endpoint, and behind a proxy another member may respond.
  const { phase, release } = await page('status').then(reply => reply.id === own ? reply : {}, () => ({}))
  const facts = {
    phase, release, leader: hex(status.leader), committedIndex: status.raftIndex, appliedIndex: status.raftAppliedIndex ?? status.raftIndex,
    revision: Number(status.header.revision), version: status.version, store: { sizeBytes: Number(status.dbSize), inUseBytes: Number(status.dbSizeInUse ?? 0) },
  }
  const members = list.members.map(({ ID, name = '', clientURLs, isLearner, isWitness }) => ({
    id: hex(ID), name, clientURLs, isLearner, isWitness, facts: hex(ID) === own ? facts : null, hidden: hex(ID) !== own && reason,
  }))
  const findings = (status.errors ?? []).map(text => ({ severity: 'problem', member: '', text, remedy: [] }))
  return { members, mergedFindings: findings, isPublic: true }
}

// Parts

const percent = part => part < 0.01 ? 'less than 1 %' : `${Math.round(part * 100)} %`
const figure = (label, kind, ...content) => h(`td.number${kind ? `.${kind}` : ''}`, { 'data-label': label }, content)

/** Adds a row for what these leave of the total, unless that is next to nothing. */
function withRest(rows, total) {
  const left = name => Math.max(0, rows.reduce((rest, row) => rest - row[name], total[name]))
  const rest = { isRest: true, keys: left('keys'), bytes: left('bytes'), oldBytes: left('oldBytes') }
  return rest.bytes + rest.oldBytes > Math.max(100, (total.bytes + total.oldBytes) / 100) ? [...rows, rest] : rows
}

const withCode = text => text.split(/`([^`]+)`/).map((part, place) => place % 2 ? h('code', null, part) : part)

function said({ member, text }) {
  return member ? [h('b', null, member), ...withCode(` ${text}.`)] : withCode(`${capital(text)}.`)
}

/** A refusal is worth a word. If nobody answers, the state above says so once. */
const isTold = error => error.needsSignIn || error.status === 403

/** A member names a client by its address and, behind a space, its certificate. */
function clientName(bytes) {
  const [address, ...words] = spell(bytes).split(' ')
  return [words.length > 0 && [h('b', null, h('bdi', null, words.join(' '))), ' at '], address || 'a local socket']
}

/** The rates of all members together, by name. */
function summed(lists) {
  const sums = new Map()
  for (const { seconds, rows } of lists) {
    for (const row of rows) {
      const sum = sums.get(row.name) ?? { ...noLoad }
      sum.requests += row.requests / seconds
      sum.bytes += row.bytes / seconds
      sum.time += row.microseconds / 1e6 / seconds
      sums.set(row.name, sum)
    }
  }
  return sums
}
const noLoad = { requests: 0, bytes: 0, time: 0 }

/** Those that cost most in the last seconds or in the last minutes. */
function busiest(title, pages, field, nameOf, hasTime) {
  const [present, recent] = [pages.map(page => page[`${field}Now`]), pages.map(page => page[field])].map(summed)
  const cost = sum => sum.requests * 1e-6 + sum.bytes * 1e-9 + sum.time
  const rows = [...new Set([...present.keys(), ...recent.keys()])].map(name => {
    const [now, before] = [present.get(name) ?? noLoad, recent.get(name) ?? noLoad]
    return { name, now, before, cost: Math.max(cost(now), cost(before)) }
  }).sort((a, b) => b.cost - a.cost).slice(0, 8)
  const cell = ({ now, before }, format) => h('td.number', null, format(now), h('small', null, format(before)))
  return [h('header', null, h('h2', null, title), rows.length > 0 && h('span.quiet.small', null, 'current rate, with the recent average below')),
    rows.length === 0 ? h('p.quiet', null, 'No recent requests.') : h('div.scroll', null, h('table.named', null,
      h('thead', null, h('tr', null, h('th', { scope: 'col' }, hasTime ? 'Key prefix' : 'Client'),
        h('th.number', { scope: 'col' }, 'Requests'), h('th.number', { scope: 'col' }, 'Bytes'),
        hasTime && h('th.number', { scope: 'col', title: 'Percentage of one core, summed over all members' }, 'CPU'))),
      h('tbody', null, rows.map(row => h('tr', null, h('td', null, nameOf(fromBase64(row.name))),
        cell(row, sum => `${rate(sum.requests)}/s`), cell(row, sum => `${size(sum.bytes)}/s`),
        hasTime && cell(row, sum => `${(sum.time * 100).toFixed(1)} %`))))))]
}

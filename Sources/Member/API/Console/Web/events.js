// Events: what happened to the cluster, the newest first, and how to undo a large deletion.

import { now, page, proxyState } from './api.js'
import { undeleteCommand } from './deleted.js'
import { ago, fromBase64, h, plural, refusal, show } from './text.js'

export class Events {
  constructor(main) {
    this.section = h('section', { 'aria-label': 'Events' }, h('h2', null, 'Events'), h('p.quiet', null, 'Reading …'))
    main.replaceChildren(this.section)
    this.polls = [{ every: 10, run: () => this.read() }]
  }

  async read() {
    try {
      const [{ events }, proxy] = await Promise.all([page('diagnosis/events'), proxyState()])
      show(this.section, h('h2', null, plural(events.length, 'event')), eventList(events, proxy))
    } catch (error) {
      show(this.section, h('h2', null, 'Events'), h('p.error', { role: 'alert' }, error.status === 404 ? 'These members do not record events.' : refusal(error)))
    }
  }
}

/** @param events the oldest first, as members tell them. */
export function eventList(events, proxy) {
  return h('ul.timeline', null, events.toReversed().map(({ timeSeconds, kind, text, deletion }) => {
    const time = new Date(timeSeconds * 1000)
    const command = deletion?.key && undeleteCommand(fromBase64(deletion.key), fromBase64(deletion.rangeEnd), deletion.revision, proxy)
    return h('li', null,
      // Swedish dates are those of ISO 8601.
      h('time', { datetime: time.toISOString() }, time.toLocaleString('sv-SE'), ' ', h('small', null, ago(now() - timeSeconds))),
      h(`span.badge${['deletion', 'alarm', 'quota', 'repair', 'backup'].includes(kind) ? '.warning' : '.plain'}`, null, kind),
      h('div', null, h('bdi', null, text), command && h('code.command', null, command)))
  }))
}

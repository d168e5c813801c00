// Plots of the last minutes: a line for each member, drawn as SVG. A pointer or the arrow keys read the values at one moment.

import { h, show } from './text.js'

const width = 600
const height = 150
const top = 8
const bottom = 20

/** A round number that is not below `value`. */
function ceiling(value) {
  if (!(value > 0)) return 1
  const power = 10 ** Math.floor(Math.log10(value))
  return [1, 2, 5, 10].find(step => step * power >= value) * power
}

/** The newest value. The last step of one member may arrive before that of another. */
const latest = values => values.slice(-3).findLast(value => value !== null) ?? null

/** Values of 600 points are too many for a small picture: each point of it shows the highest of some. */
function thinned(values, most) {
  const size = Math.ceil(values.length / most)
  if (size <= 1) return values.map((value, place) => [place, value])
  const points = []
  for (let place = 0; place < values.length; place += size) {
    const some = values.slice(place, place + size).filter(value => value !== null)
    points.push([place + (size - 1) / 2, some.length ? Math.max(...some) : null])
  }
  return points
}

/**
 * A plot with a legend of present values.
 *
 * @param lines `[{name, color, values}]`, with a value or null for each step; the newest is the last.
 * @param marks steps at which something happened, with its text.
 */
export class Plot {
  constructor(title, help, format) {
    this.format = format
    this.legend = h('ul.legend')
    this.picture = h('div.picture', {
      tabindex: 0, role: 'img',
      onpointermove: event => {
        const { left, width } = this.picture.firstChild.getBoundingClientRect()
        this.read((event.clientX - left) / width)
      },
      onpointerleave: () => this.read(null),
      onblur: () => this.read(null),
      onkeydown: event => this.step(event),
    })
    this.title = title
    this.element = h('figure.plot', null, h('figcaption', null, h('h3', null, title), h('p.quiet.small', null, help), this.legend), this.picture)
    this.at = null
  }

  update(lines, marks, end, stepSeconds) {
    Object.assign(this, { lines, marks, end, stepSeconds })
    this.length = Math.max(1, ...lines.map(line => line.values.length))
    this.draw()
  }

  /** Reads the values at this part of the width; null for the newest ones. */
  read(part) {
    this.at = part === null ? null : Math.min(this.length - 1, Math.max(0, Math.round(part * (this.length - 1))))
    this.draw()
  }

  step(event) {
    const step = { ArrowLeft: -1, ArrowRight: 1, PageUp: -12, PageDown: 12, Home: -this.length, End: this.length }[event.key]
    if (!step) return
    event.preventDefault()
    this.at = Math.min(this.length - 1, Math.max(0, (this.at ?? this.length - 1) + step))
    this.draw()
  }

  draw() {
    const known = this.lines.flatMap(line => line.values.filter(value => value !== null))
    const highest = ceiling(Math.max(0, ...known))
    const x = place => place / Math.max(1, this.length - 1) * width
    const y = value => top + (1 - value / highest) * (height - top - bottom)
    const place = this.at ?? this.length - 1
    show(this.picture, h('svg:svg', { viewBox: `0 0 ${width} ${height}`, preserveAspectRatio: 'none', 'aria-hidden': 'true' },
      [0, 0.5, 1].map(part => h('svg:line.grid', { x1: 0, x2: width, y1: y(part * highest), y2: y(part * highest) })),
      this.marks.map(mark => h('svg:line.mark', { x1: x(mark.place), x2: x(mark.place), y1: top, y2: height - bottom }, h('svg:title', null, mark.text))),
      this.lines.map(line => h(`svg:path.line.${line.color}`, { d: this.path(line.values, x, y) })),
      this.at !== null && h('svg:line.cursor', { x1: x(place), x2: x(place), y1: top, y2: height - bottom })),
    known.length > 0 && [h('span.scale.high', null, this.format(highest)), h('span.scale.middle', null, this.format(highest / 2))],
    h('span.scale.zero', null, '0'), h('span.scale.start', null, this.time(0)), h('span.scale.end', null, this.time(this.length - 1)))
    const values = this.lines.map(line => [line, this.at === null ? latest(line.values) : line.values[place - this.length + line.values.length] ?? null])
    const mark = this.at !== null && this.marks.find(mark => Math.abs(mark.place - place) <= 1)
    show(this.legend, this.at !== null && h('li.time', null, this.time(place), mark && ` · ${mark.text}`),
      values.map(([line, value]) => h('li', null, h(`i.swatch.${line.color}`), line.name, ' ', h('b', null, value === null ? '–' : this.format(value)))))
    this.picture.setAttribute('aria-label', `${this.title} at ${this.time(place)}: ${
      values.map(([line, value]) => `${line.name} ${value === null ? 'unknown' : this.format(value)}`).join(', ')}`)
  }

  path(values, x, y) {
    const missing = this.length - values.length
    let isOpen = false
    // `h0` makes a dot of a value without neighbours.
    return thinned(values, 300).map(([place, value]) => {
      if (value === null) {
        isOpen = false
        return ''
      }
      const point = `${isOpen ? 'L' : 'M'}${x(place + missing).toFixed(1)} ${y(value).toFixed(1)}${isOpen ? '' : 'h0'}`
      isOpen = true
      return point
    }).join('')
  }

  time(place) {
    const moment = new Date((this.end - (this.length - 1 - place) * this.stepSeconds) * 1000)
    return moment.toLocaleTimeString('en-GB')
  }
}

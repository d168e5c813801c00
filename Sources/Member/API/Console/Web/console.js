// The console of etcd: finds the view for the address, keeps it up to date while somebody looks, and signs users in.

import { checkCertificate, proxyState, session, signIn, signOut } from './api.js'
import { Events } from './events.js'
import { Keys } from './keys.js'
import { Leases } from './leases.js'
import { Locks } from './locks.js'
import { Overview } from './overview.js'
import { ProxyView } from './proxy.js'
import { servesTenants, Tenants } from './tenants.js'
import { capital, h, show } from './text.js'

const main = document.getElementById('main')
const dialog = document.getElementById('sign-in')
const form = dialog.querySelector('form')
let view = null

proxyState().then(proxy => { document.querySelector('nav [href="#/proxy"]').hidden = !proxy?.details })

// A proxy with tenants refuses the views of the whole cluster to every caller, so the console starts with the tenants instead.
const tenantsCheck = servesTenants().then(found => {
  if (!found) return
  session.hasTenants = true
  for (const link of document.querySelectorAll('nav a')) link.hidden = !['#/tenants', '#/keys/', '#/leases'].includes(link.hash)
  drawSession(true)
  if (view) open()
})
// Other proxies forward the check, which must not hold up the page during an outage.
await Promise.race([tenantsCheck, new Promise(resolve => setTimeout(resolve, 500))])

// Views. Each has `polls`, which run at once and then as often as they say, but only while the page is visible.

function open() {
  const [, name = '', ...rest] = location.hash.split('/')
  view?.close?.()
  const argument = decoded(rest.join('/'))
  const views = new Map([
    ['keys', () => new Keys(main, false, argument)],
    ['key', () => new Keys(main, true, argument)],
    ['search', () => new Keys(main, false, decoded(rest[0] ?? ''), decoded(rest.slice(1).join('/')))],
    ['leases', () => new Leases(main)],
    ['locks', () => new Locks(main, argument)],
    ['events', () => new Events(main)],
    ['proxy', () => new ProxyView(main)],
    ['tenants', () => new Tenants(main)],
  ])
  view = views.get(name)?.() ?? (session.hasTenants ? new Tenants(main) : new Overview(main))
  const section = view instanceof Keys ? 'keys' : view instanceof Tenants ? 'tenants' : view instanceof Overview ? '' : name
  for (const link of document.querySelectorAll('nav a')) {
    const isHere = link.getAttribute('href').split('/')[1] === section
    if (isHere) link.setAttribute('aria-current', 'page')
    else link.removeAttribute('aria-current')
  }
  if (section) document.title = `${capital(section)} – etcd`
  poll()
}

/** A person may type a lone percent sign. */
function decoded(text) {
  try { return decodeURIComponent(text) } catch { return text }
}

function poll() {
  if (document.hidden) return
  const now = performance.now()
  for (const each of view.polls ?? []) {
    // A slow reply delays the next request.
    if (each.isRunning || now < (each.next ?? 0)) continue
    each.isRunning = true
    each.next = now + each.every * 1000 - 200
    each.run().catch(error => console.error(error)).finally(() => { each.isRunning = false })
  }
}

addEventListener('hashchange', () => {
  open()
  main.focus({ preventScroll: true })
  scrollTo(0, 0)
})
document.addEventListener('visibilitychange', poll)
setInterval(poll, 1000)

// Users

let wasCancelled = false

session.onNeeded = failure => {
  drawSession(true)
  if (dialog.open || wasCancelled) return
  dialog.querySelector('.error').textContent = session.token ? 'Your session has expired.' : ''
  if (session.token) signOut()
  dialog.showModal()
}

form.onsubmit = async event => {
  event.preventDefault()
  const error = dialog.querySelector('.error')
  error.textContent = ''
  try {
    await signIn(form.user.value, form.password.value)
    form.password.value = ''
    dialog.close()
    drawSession(true)
    open()
  } catch (failure) {
    error.textContent = /authentication failed/.test(failure.message) ? 'Incorrect user name or password.' : failure.message
  }
}

form.querySelector('[value=cancel]').onclick = () => dialog.close()
dialog.onclose = () => { wasCancelled = !session.token }

function drawSession(hasUsers) {
  if (!hasUsers) return
  show(document.getElementById('session'), session.token
    ? [h('span.quiet', null, session.user), h('button.plain', { type: 'button', onclick: () => { signOut(); location.reload() } }, 'Sign out')]
    : [...session.certificateUser ? [h('span.quiet', null, session.certificateUser)] : [],
      h('button', { type: 'button', onclick: () => dialog.showModal() }, 'Sign in')])
}

drawSession(Boolean(session.token))
checkCertificate().then(() => drawSession(Boolean(session.certificateUser)))
open()

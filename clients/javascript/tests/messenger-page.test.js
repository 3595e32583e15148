// The example messenger as people use it, started by its own command. PICTURES=DIRECTORY saves screenshots.
import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { after, before, test } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import jsQR from 'jsqr'
import { launch } from './browsers.js'
import { relay } from './relay.js'
import { peopleAt, until } from './support.js'

const directory = mkdtempSync(join(tmpdir(), 'signet-js-'))
const [desktop, phone] = [
  { width: 1000, height: 600 },
  { width: 375, height: 667 }
]
let server, site, ws, browser
before(async () => {
  const script = fileURLToPath(new URL('../examples/messenger/serve.js', import.meta.url))
  const args = [
    script,
    '--signet',
    process.env.SIGNET_BINARY,
    '--data',
    join(directory, 'data'),
    '--port',
    '0',
    '--ws',
    '0'
  ]
  server = spawn(process.execPath, args, {
    env: { ...process.env, SIGNET_HOME: join(directory, 'home') },
    stdio: ['ignore', 'pipe', 'inherit']
  })
  site = String(await once(createInterface(server.stdout), 'line')).match(/http\S+/)[0]
  ws = new URL((await fetch(site)).url).searchParams.get('url')
  browser = await launch()
})
after(async () => {
  await browser.close()
  server.kill()
  await once(server, 'exit')
  rmSync(directory, { recursive: true, force: true })
})

/** A page in a profile of its own. Its methods act only on what is visible. */
async function visit(t, { url = site, size = desktop, context } = {}) {
  const page = await (context ?? (await browser.createBrowserContext())).newPage()
  const errors = []
  t.after(async () => {
    if (!page.isClosed()) await page.close()
    assert.deepEqual(errors, [])
  })
  page.on('pageerror', (error) => errors.push(error)).on('dialog', (dialog) => dialog.accept())
  page.setDefaultTimeout(60000)
  await page.setViewport(size)
  await page.goto(url)
  const waitFor = (condition, ...values) =>
    page
      .waitForFunction(condition, { polling: 50 }, ...values)
      .catch(async () => assert.fail(`never: ${values}\n${await page.evaluate('document.body.innerText')}`))
  const press = (label, scope = 'body', beside = '') =>
    waitFor(
      (label, scope, beside) => {
        const fits = (each) =>
          each.textContent.startsWith(label) &&
          each.checkVisibility() &&
          !each.disabled &&
          (each.closest('li, .row') ?? each).textContent.includes(beside)
        const found = [...document.querySelectorAll(`${scope} :is(button, label)`)].find(fits)
        found?.click()
        return Boolean(found)
      },
      label,
      scope,
      beside
    )
  const sees = (text, selector = '#messages', really = true) =>
    waitFor(
      (text, selector, really) => document.querySelector(selector)?.innerText.includes(text) === really,
      text,
      selector,
      really
    )
  const fill = async (selector, text) => {
    await page.waitForSelector(selector, { visible: true })
    await page.$eval(
      selector,
      (field, value) => Object.assign(field, { value }).dispatchEvent(new Event('input')),
      text
    )
  }
  return Object.assign(page, {
    press,
    sees,
    fill,
    waitFor,
    textOf: async (selector) =>
      (await waitFor((selector) => document.querySelector(selector).textContent, selector)).jsonValue(),
    picture: (name) => process.env.PICTURES && page.screenshot({ path: join(process.env.PICTURES, `${name}.png`) }),
    enter: (selector, text) =>
      fill(selector, text)
        .then(() => press('Continue'))
        .then(() => sees('New chat', 'body')),
    openChat: (name) => press(name, '#chats').then(() => sees(name, '#title')),
    write: (text) =>
      fill('textarea', text)
        .then(() => press('Send'))
        .then(() => sees(text))
        .then(() => waitFor(() => !document.querySelector('textarea').value))
  })
}

async function person(t, name, how) {
  const page = await visit(t, how)
  await page.picture('welcome')
  await page.enter('#name', name)
  await page.sees('Approvals', '#chats')
  return page
}

/** The directory lists a person shortly after they have joined. */
const find = (page, field, text, name) =>
  until(() =>
    page
      .fill(field, text)
      .then(() => page.$eval('dialog[open]', (dialog, name) => dialog.innerText.includes(name), name))
  )

async function scan(page) {
  await page.waitFor(() => document.getElementById('qr').naturalWidth > 0)
  const { size, red } = await page.$eval('#qr', (image) => {
    const size = image.naturalWidth
    const canvas = new OffscreenCanvas(size, size).getContext('2d')
    canvas.drawImage(image, 0, 0)
    return { size, red: [...canvas.getImageData(0, 0, size, size).data.filter((_, i) => i % 4 === 0)] }
  })
  return jsQR(Uint8ClampedArray.from(red.flatMap((value) => [value, value, value, 255])), size, size).data
}

test('three people chat, share a group, ask for an approval, and change their devices', async (t) => {
  const link = await relay(ws, 1e9)
  t.after(link.close)
  const alice = await person(t, 'Alice')
  const carol = await person(t, 'Carol')
  const bob = await person(t, 'Bob', { size: phone, url: `${site}examples/messenger/?url=${link.url}` })

  await alice.press('New chat')
  await find(alice, '#chatSearch', 'bö', 'Bob')
  await alice.press('Message', '#found', 'Bob')
  await alice.sees('Bob', '#title')
  await alice.write('<b>Only</b> for you\nhttps://example.org/plan.')
  await alice.sees('delivered')
  await bob.press('Alice (1)')
  await bob.sees('<b>Only</b> for you\n')
  assert.equal(await bob.$eval('#messages a', ({ href }) => href), 'https://example.org/plan')
  await alice.sees('read')
  await alice.screenshot({ path: join(directory, 'photo.png') })
  await (await alice.$('#file')).uploadFile(join(directory, 'photo.png'))
  await bob.waitFor(() => document.querySelector('#messages img')?.naturalWidth === 1000)

  link.setDown(true)
  await bob.sees('offline', '#about')
  for (const text of ['Written in a tunnel', 'Never mind']) await bob.write(text)
  await bob.reload()
  await bob.sees('Never mind')
  await bob.picture('phone-queued')
  await bob.press('Cancel', '#messages', 'Never mind')
  await bob.sees('Never mind', '#messages', false)
  link.setDown(false)
  await bob.evaluate(() => dispatchEvent(new Event('online')))
  await alice.sees('Written in a tunnel')
  await bob.press('‹')

  await alice.openChat('Approvals')
  await alice.sees('Bob', '#approver')
  await alice.write('Three train tickets')
  await bob.openChat('Approvals')
  await bob.sees('Alice asks for your approval')
  await bob.picture('phone-approval')
  await bob.press('Approve', '#messages')
  await alice.sees('Bob has approved: Three train tickets')
  await bob.press('‹')

  await alice.press('New group')
  await alice.fill('#group [name=called]', 'Class trip')
  for (const name of ['Bob', 'Carol']) await alice.press(name, '#choice')
  await alice.press('Create group')
  await alice.sees('Class trip', '#title')
  await alice.write('We meet at the station at eight.')
  await bob.sees('at eight', '#chats')
  await bob.picture('phone-chats')
  for (const page of [bob, carol]) await page.openChat('Class trip')
  await bob.write('I have the tickets.')
  await carol.write('See you there!')
  await alice.write('Wrong chat')
  await carol.sees('Wrong chat')
  await alice.press('Delete', '#messages', 'Wrong chat')
  for (const page of [alice, carol]) await page.sees('Wrong chat', '#messages', false)
  await alice.sees('read by 2')
  await alice.sees('typing', '#about', false)
  await alice.picture('messenger')
  await alice.press('Members')
  await alice.press('Make admin', '#roster', 'Bob')
  await alice.press('Close')
  await bob.press('Members')
  await bob.fill('#rename input', 'Trip')
  await bob.press('Rename')
  await carol.sees('Trip', '#title')
  await bob.picture('phone-members')
  await bob.press('Remove', '#roster', 'Carol')
  await carol.sees('no longer in this group', '#about')

  await alice.press('Settings')
  await alice.press('Create recovery key')
  const recoveryKey = await alice.textOf('#secret')
  await alice.press('Link a device')
  const second = await visit(t, { url: await scan(alice), size: phone })
  await alice.picture('link')
  await second.press('Continue')
  await second.openChat('Trip')
  await second.sees('I have the tickets.')
  await second.press('‹')
  await second.press('Settings')
  await second.sees('Other device', '#devices')
  await second.picture('phone-settings')
  await second.press('Remove', '#devices', 'Other device')
  await alice.sees('This device was removed', '#reason')
  await Promise.all([second.waitForNavigation(), second.press('Sign out')])
  await second.waitForSelector('#name', { visible: true })

  await alice.enter('#code', recoveryKey)
  await alice.openChat('Trip')
  await alice.press('Members')
  await alice.press('Add', '#candidates', 'Carol')
  await carol.write('Thank you for adding me')
  await alice.sees('Thank you for adding me')
})

test('a push shows the message, whether or not a tab is open, and disconnects no tab', async (t) => {
  const context = browser.defaultBrowserContext()
  const { origin } = new URL(site)
  await context.overridePermissions(origin, ['notifications'])
  // This page has no client, and stays open.
  const observer = await visit(t, { context, url: `${site}examples/messenger/options.js` })
  const session = await observer.createCDPSession()
  let registrationId
  session.on(
    'ServiceWorker.workerRegistrationUpdated',
    ({ registrations }) => (registrationId ??= registrations[0]?.registrationId)
  )
  await session.send('ServiceWorker.enable')
  const page = await person(t, 'Dave', { context })
  assert.equal(await page.textOf('#notificationState'), 'On while this app is open')
  const [address, friend] = [await page.textOf('#address'), await peopleAt(t, { ws })()]
  const shown = () =>
    observer.evaluate(async () =>
      (await (await navigator.serviceWorker.ready).getNotifications()).map(({ body }) => body)
    )
  async function push(text) {
    await friend.send(address, text)
    // Nothing reports whether an injected push has reached the worker, so it is repeated.
    await until(async () => {
      await session.send('ServiceWorker.deliverPushMessage', { origin, registrationId, data: '{"position":1}' })
      await sleep(3000)
      return (await shown()).includes(text)
    })
  }

  await observer.waitFor(async () => (await navigator.serviceWorker.ready).active.state === 'activated')
  const network = await page.createCDPSession()
  const socketEvents = []
  for (const event of ['Network.webSocketClosed', 'Network.webSocketCreated'])
    network.on(event, () => socketEvents.push(event))
  await network.send('Network.enable')
  await push('With an open tab')
  await friend.send(address, 'The tab still works')
  await page.sees('The tab still works', '#chats')
  assert.deepEqual(socketEvents, [])

  await page.close()
  await session.send('ServiceWorker.stopAllWorkers')
  await push('Without a tab')
  await (await visit(t, { context })).sees('(3)', '#chats')
})

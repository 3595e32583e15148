// The example messenger as people use it. All tests share one node and one browser, so each uses its own names.
import assert from 'node:assert/strict'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import jsQR from 'jsqr'
import { launch } from './browsers.js'
import { MessengerServer } from './messenger-page-server.js'
import { openPage, phone } from './messenger-page-user.js'
import { relay } from './relay.js'
import { peopleAt, until } from './support.js'

const server = new MessengerServer()
const { directory } = server
let site, ws, browser
before(async () => {
  await server.start()
  site = server.site
  ws = server.ws
  browser = await launch()
})
after(async () => {
  await browser?.close()
  await server.end()
})

/** Without a context, the page gets a profile of its own. */
const visit = async (t, { url = site, size, context } = {}) =>
  openPage(t, context ?? (await browser.createBrowserContext()), url, size)

async function person(t, name, how) {
  const page = await visit(t, how)
  await page.picture('welcome')
  await page.enter('#name', name)
  await page.sees('Approvals', '#chats')
  return page
}

/** A person without a page. `received` has the texts of their messages. */
async function colleague(t, name) {
  const me = await peopleAt(t, { ws })({ messenger: true, profile: name })
  const book = await me.findBot('directory')
  const received = []
  me.on('message', ({ text }) => received.push(text))
  const holderOf = async (text) => JSON.parse(await me.query(book, 'holder', { actor: 'book/all', text }))[0]?.permalink
  async function register(name) {
    await me.send(book, name, { type: 'Register', privacy: 'off' })
    await until(async () => (await holderOf(name)) === me.permalink)
  }
  await register(name)
  return Object.assign(me, { received, holderOf, register })
}

/** A connection to the node that the test can interrupt. `page` is the URL of the messenger that uses it. */
async function linkToNode(t) {
  const link = await relay(ws, 1e9)
  t.after(link.close)
  return Object.assign(link, { page: `${site}examples/messenger/?url=${link.url}` })
}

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
  const link = await linkToNode(t)
  const alice = await person(t, 'Alice')
  const carol = await person(t, 'Carol')
  const bob = await person(t, 'Bob', { size: phone, url: link.page })

  await alice.press('New chat')
  await alice.fill('#chatSearch', 'bö')
  await alice.sees('Carol', '#found', false)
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
  await bob.reconnect()
  await alice.sees('Written in a tunnel')
  await bob.press('‹')

  await alice.openChat('Approvals')
  await alice.choose('#approver', 'Bob')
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
  await second.sees('Other device: Chrome on Linux', '#devices')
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

test('every push shows a notification, whether or not a tab is open, and disconnects no tab', async (t) => {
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
  async function pushUntilShown(text) {
    let pushedAt = -Infinity
    await until(async () => {
      // Nothing reports whether an injected push has reached the worker, so it is repeated.
      if (performance.now() - pushedAt > 3000) {
        pushedAt = performance.now()
        await session.send('ServiceWorker.deliverPushMessage', { origin, registrationId, data: '{"position":1}' })
      }
      return (await shown()).includes(text)
    })
  }

  const push = (text) => friend.send(address, text).then(() => pushUntilShown(text))

  await observer.waitFor(async () => (await navigator.serviceWorker.ready).active.state === 'activated')
  await page.bringToFront()
  await page.waitFor(() => document.hasFocus())
  await pushUntilShown('You may have new messages.')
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

test('a request goes only to the person whom the user has chosen', async (t) => {
  const [first, chosen, link] = [await colleague(t, 'Aaron'), await colleague(t, 'Zoe'), await linkToNode(t)]
  const page = await person(t, 'Erin', { url: link.page, size: phone })
  const approver = () => page.$eval('#approver', ({ value }) => value)
  await page.openChat('Approvals')
  await page.sees('Zoe', '#approver')
  const preselected = await approver()
  await page.fill('textarea', 'A new laptop')
  await page.press('Send')
  await page.waitFor(() => document.querySelector('#notice:popover-open, #messages li'))
  await page.picture('phone-no-approver')
  const notice = await page.$eval('#notice', ({ textContent }) => textContent)

  await page.choose('#approver', 'Zoe')
  await page.fill('textarea', 'A new desk')
  link.setDown(true)
  await page.sees('offline', '#about')
  await colleague(t, 'Abel')
  link.setDown(false)
  await page.reconnect()
  await page.sees('Abel', '#approver')
  assert.equal(await approver(), chosen.permalink, 'the choice survives a new connection')
  assert.deepEqual([preselected, notice], ['', 'Choose the colleague whom you want to ask.'])

  link.setDown(true)
  await page.reload()
  await page.sees('offline', '#about')
  assert.equal(await approver(), chosen.permalink, 'the choice survives a reload without the directory')
  await page.press('Send')
  await page.sees('To Zoe: A new desk')
  link.setDown(false)
  await page.reconnect()
  await until(() => chosen.received.length > 0)
  await first.catchUp()
  assert.deepEqual([chosen.received.map((text) => JSON.parse(text).text), first.received], [['A new desk'], []])
})

test('a file goes to the chat in which the user has picked it', async (t) => {
  const [meant, other] = [await colleague(t, 'Fay'), await colleague(t, 'Finn')]
  const page = await person(t, 'Fritz')
  await page.goto(`${page.url()}#${meant.permalink}`)
  await page.sees('Fay', '#title')
  const [picker] = await Promise.all([page.waitForFileChooser(), page.click('#attach')])
  const clickNotification = (chat) =>
    navigator.serviceWorker.dispatchEvent(new MessageEvent('message', { data: { chat } }))
  await page.evaluate(clickNotification, other.permalink)
  await page.sees('Finn', '#title')
  await picker.accept([import.meta.filename])
  await until(() => meant.received.length + other.received.length > 0)
  assert.deepEqual([meant.received.length, other.received.length], [1, 0])
})

test('a name is reported as changed only if the directory has accepted it', async (t) => {
  const [other, link] = [await colleague(t, 'Grace'), await linkToNode(t)]
  const page = await person(t, 'Gus', { url: link.page, size: phone })
  const address = await page.textOf('#address')
  await until(async () => (await other.holderOf('Gus')) === address)
  await page.press('Settings')
  async function change(name) {
    await page.$eval('#notice', (notice) => notice.click())
    await page.fill('#ownName input', name)
    await page.press('Change name')
    return page.textOf('#notice')
  }
  const refusals = {
    '   ': 'Enter a name.',
    'Gus\tSmith': 'A name cannot contain tabs, special spaces or invisible characters.',
    '\u0301': 'A name needs a letter, a digit or a symbol.',
    gráce: 'Somebody else already has this name.'
  }
  for (const [name, refusal] of Object.entries(refusals)) assert.equal(await change(name), refusal)
  await page.picture('phone-name-refused')

  link.setDown(true)
  await page.sees('offline', '#me')
  assert.equal(await change('Gustav'), 'You can change your name only while you are online.')
  await page.sees('when you are online', '#devices')
  link.setDown(false)
  await page.reconnect()
  await page.sees('This device', '#devices')

  // The name is free when the page asks, and taken when its registration arrives.
  await page.exposeFunction('takeName', () => other.register('Gustav'))
  await page.evaluate(async () => {
    const { SharedClient } = await import('/src/tabs/shared-client.js')
    const { send } = SharedClient.prototype
    SharedClient.prototype.send = function (...values) {
      SharedClient.prototype.send = send
      return globalThis.takeName().then(() => this.send(...values))
    }
  })
  assert.equal(await change('Gustav'), 'Somebody else already has this name.')
  assert.deepEqual([await other.holderOf('Gus'), (await other.lookup(address)).profile], [address, 'Gus'])

  assert.equal(await change(' August '), 'Your name was changed.')
  assert.deepEqual([await other.holderOf('August'), (await other.lookup(address)).profile], [address, 'August'])
  await page.sees('August', '#me')
})

test('a recovery that has timed out and is repeated adds one device, with a kind and a date', async (t) => {
  const [owner, link] = [await colleague(t, 'Hana'), await linkToNode(t)]
  const recoveryKey = await owner.makeRecoveryKey()
  const devices = async () => (await owner.lookup(owner.permalink)).devices
  const page = await visit(t, { url: link.page, size: phone })
  // The first connection publishes the device's key, and the second would log in with it.
  link.connectionsMax = 1
  await page.fill('#code', recoveryKey)
  await page.press('Continue')
  await until(async () => (await devices()).length === 2)
  const afterTimeout = await devices()
  await page.timeOut()
  await page.sees('cannot be reached', '#notice')

  link.connectionsMax = Infinity
  await page.fill('#code', recoveryKey.slice(1))
  await page.press('Continue')
  await page.sees('not accepted', '#notice')
  await page.enter('#code', recoveryKey.toLowerCase())
  assert.deepEqual(await devices(), afterTimeout)
  await page.press('Settings')
  await page.sees('This device: Chrome on Linux', '#devices')
  assert.match(await page.textOf(`#device-${afterTimeout[1]}`), /First seen \w+ \d+, 2\d{3}/)
  assert.match(await page.textOf(`#device-${owner.device}`), /Not seen in this app/)
  await page.picture('phone-devices')
})

test('a second tab leaves its welcome form when the first has signed in', async (t) => {
  const context = await browser.createBrowserContext()
  const second = await visit(t, { context })
  await second.sees('Continue', '#welcome')
  await person(t, 'Tabea', { context })
  await second.bringToFront()
  await second.sees('Tabea', '#me')
  assert.equal(await second.$eval('#welcome', (form) => form.hidden), true)
})

test('a photo appears when a page that was loaded offline has connected', async (t) => {
  const [friend, link] = [await colleague(t, 'Ida'), await linkToNode(t)]
  const page = await person(t, 'Ivan', { url: link.page })
  const photo = new File([await page.screenshot()], 'photo.png', { type: 'image/png' })
  const seesPhoto = () => page.waitFor(() => document.querySelector('#messages img')?.naturalWidth === 1000)
  await friend.send(await page.textOf('#address'), photo)
  await page.openChat('Ida')
  await seesPhoto()
  link.setDown(true)
  await page.reload()
  await page.sees('Download photo.png')
  await page.timeOut()
  link.setDown(false)
  await page.reconnect()
  await seesPhoto()
})

test('names and open lists follow the directory', async (t) => {
  const contact = await colleague(t, 'Jane')
  const page = await person(t, 'Joel')
  await page.press('New chat')
  await page.press('Message', '#found', 'Jane')
  await page.sees('Jane', '#title')
  await page.openChat('Approvals')
  await page.choose('#approver', 'Jane')
  await page.press('New group')
  await page.press('Jane', '#choice')

  await contact.register('Janet')
  const newcomer = await colleague(t, 'Jane')
  for (const list of ['#chats', '#approver', '#choice']) await page.sees('Janet', list)
  for (const list of ['#approver', '#choice']) await page.waitForSelector(`${list} [value="${newcomer.permalink}"]`)
  const chosen = await page.$$eval('#approver :checked, #choice :checked', (all) => all.map(({ value }) => value))
  assert.deepEqual(chosen, [contact.permalink, contact.permalink])
  await page.picture('new-group')
  await page.fill('#group [name=called]', '  ')
  await page.press('Create group')
  await page.sees('Enter a name.', '#notice')
  await page.press('Close')

  async function addByAddress(nickname, address) {
    await page.press('New chat')
    await page.$eval('#newChat details', (details) => (details.open = true))
    await page.fill('#contact [name=called]', nickname)
    await page.fill('#contact [name=address]', address)
    await page.press('Add', '#contact')
  }
  await addByAddress('Boss', newcomer.permalink)
  await page.sees('Boss (Jane)', '#title')
  const namesake = await peopleAt(t, { ws })()
  await addByAddress('Janet', namesake.permalink)
  await page.sees('Janet', '#title')
  await page.openChat('Approvals')
  for (const { permalink } of [contact, namesake]) await page.sees(`Janet (${permalink.slice(0, 6)})`, '#approver')
})

// It is the last test, because the others cannot run if the node does not come back.
test('the page and its queue outlive the node', async (t) => {
  const friend = await colleague(t, 'Kim')
  const page = await person(t, 'Kurt')
  await page.press('New chat')
  await page.press('Message', '#found', 'Kim')
  await page.sees('Kim', '#title')
  const startNode = await server.stopNode()
  await page.sees('offline', '#about')
  await page.write('Written without a node')
  await page.reload()
  await page.sees('Written without a node')
  await page.sees('Waiting for a connection')
  await page.picture('queued')
  startNode()
  await page.reconnect()
  await until(() => friend.received.includes('Written without a node'))
})

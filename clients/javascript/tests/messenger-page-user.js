// Operates a page of the example messenger as a user does. PICTURES=DIRECTORY saves screenshots.
import assert from 'node:assert/strict'
import { join } from 'node:path'
import { connectMsMax } from '../src/attachment.js'

export const desktop = { width: 1000, height: 600 }
export const phone = { width: 375, height: 667 }

/** Runs in the page, and keeps the pending timers of this duration in `connectTimers`. @param {number} durationMs */
function recordTimers(durationMs) {
  const { setTimeout: start, clearTimeout: stop } = globalThis
  const connectTimers = new Map()
  Object.assign(globalThis, {
    connectTimers,
    setTimeout(callback, ms, ...values) {
      const id = start(callback, ms, ...values)
      if (ms === durationMs) connectTimers.set(id, callback)
      return id
    },
    clearTimeout(id) {
      connectTimers.delete(id)
      stop(id)
    }
  })
}

/**
 * Opens a page, whose methods act only on what is visible.
 * @param {import('node:test').TestContext} t @param {import('puppeteer-core').BrowserContext} context @param {string} url
 */
export async function openPage(t, context, url, size = desktop) {
  const page = await context.newPage()
  const errors = []
  t.after(async () => {
    if (!page.isClosed()) await page.close()
    assert.deepEqual(errors, [])
  })
  page.on('pageerror', (error) => errors.push(error)).on('dialog', (dialog) => dialog.accept())
  page.setDefaultTimeout(60000)
  await page.setViewport(size)
  await page.evaluateOnNewDocument(recordTimers, connectMsMax)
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
    choose: async (selector, label) => {
      const valueOf = (selector, label) =>
        [...document.querySelector(selector).options].find(({ text }) => text === label)?.value
      await page.select(selector, await (await waitFor(valueOf, selector, label)).jsonValue())
    },
    /** Waits until the client waits for a connection, and then lets that wait time out. */
    timeOut: () =>
      waitFor(() => {
        const due = [...globalThis.connectTimers]
        for (const [id, callback] of due) {
          clearTimeout(id)
          callback()
        }
        return due.length > 0
      }),
    /** Ends the client's pause between two attempts to connect, until it is online. */
    reconnect: () =>
      waitFor(() => {
        dispatchEvent(new Event('online'))
        return !document.getElementById('me').textContent.includes('(offline)')
      }),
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

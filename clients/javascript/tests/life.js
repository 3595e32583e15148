// A life of an app on a node that may lie, for tests/system/trust: it reads, sends, looks somebody up, and adds and removes a
// device. Whatever it is told meanwhile, at the end all of it must be true. Reads one job a line, {cell, url}, writes one result
// a line, {cell, wrong: [texts], errors: [codes]}.
//
//   node life.js URL_OF_AN_HONEST_NODE [ENTRY_OF_THE_CLIENT] <jobs
import { createInterface } from 'node:readline'

// Deadlines come sooner, so that a life with a node that does not answer is short.
const haste = 5
/** So many lives at a time: a busy machine must not look like a node that does not answer. */
const atOnce = 20
const [later, clock, begin] = [globalThis.setTimeout, Date.now, Date.now()]
globalThis.setTimeout = /** @type {any} */ ((done, ms = 0, ...values) => later(done, ms / haste, ...values))
Date.now = () => begin + (clock() - begin) * haste
const sleep = (ms) => new Promise((resolve) => later(resolve, ms))

const [honest, entry = 'signet-client'] = process.argv.slice(2)
const { Signet, memoryStore } = await import(entry)
const friend = await Signet.open({ url: honest, store: memoryStore() })
const fromAll = new Map() // permalink → texts that the friend has got
friend.on('message', ({ from, text }) => fromAll.set(from, [...(fromAll.get(from) ?? []), text]))

/** With these the client has stopped. */
const ends = ['closed', 'taken_over', 'revoked_key', 'login_refused', 'node_key', 'protocol_error']
const equal = (a, b) => JSON.stringify(a) === JSON.stringify(b)

class Life {
  errors = new Set()
  wrong = []
  received = []
  #store = memoryStore()
  #url
  #me
  #isOver = false

  constructor(url) {
    this.#url = url
  }

  /** The app, started again when it has ended. */
  async #open() {
    for (let attempt = 0; ; ++attempt) {
      try {
        this.#me = await Signet.open({ url: this.#url, store: this.#store })
        break
      } catch (error) {
        this.#note(error)
        if (attempt === 5) throw error
      }
    }
    this.#me.on('error', (error) => this.#note(error))
    this.#me.on('state', (state, reason) => {
      if (reason && !this.#isOver) this.#note(reason)
    })
    this.#me.on('message', ({ text }) => {
      this.received.push(text)
    })
    return this.#me
  }

  #note(error) {
    this.errors.add(error.cause?.name === 'SignetError' ? error.cause.code : (error.code ?? String(error)))
  }

  /** Does something until it succeeds. */
  async #until(what) {
    for (let attempt = 0; ; ++attempt) {
      try {
        return await what(this.#me)
      } catch (error) {
        this.#note(error)
        if (attempt === 8) throw error
        await sleep(100)
        if (ends.includes(error.code)) await this.#open()
      }
    }
  }

  /** Sends, and does not send again what was refused. Returns whether the friend must have it. */
  #send(text) {
    const { pending } = this.#me
    const sending = this.#me.send(friend.permalink, text)
    const isStored = this.#me.pending > pending
    return sending.then(
      () => true,
      async (error) => {
        this.#note(error)
        if (!ends.includes(error.code)) return false
        await this.#open()
        return isStored || this.#send(text) // if it is in the store it leaves now
      }
    )
  }

  /** isLong: until the client has asked for proof of what it sent. */
  async live(isLong) {
    await this.#open()
    const { permalink, device } = this.#me
    const sent = []
    const send = async (text) => sent.push([text, await this.#send(text)])
    await friend.send(permalink, 'm1')
    await send('s1')
    await friend.send(permalink, 'm2')
    await Promise.all([friend.send(permalink, 'm3'), send('s2')])
    const { devices } = await this.#until((me) => me.lookup(friend.permalink))
    if (!equal(devices, [friend.device])) throw new Error('the friend is somebody else')
    await this.#until((me) => me.addDevice())
    // All that were added: what was said to have failed may have been done.
    await this.#until(async (me) => {
      for (const each of (await me.lookup(permalink)).devices) if (each !== device) await me.removeDevice(each)
    })
    await friend.send(permalink, 'm4')
    await send('s3')
    if (isLong) await sleep(1500)
    const must = sent.filter(([, isSure]) => isSure).map(([text]) => text)
    const ofFriend = ['m1', 'm2', 'm3', 'm4']
    const got = () => fromAll.get(permalink) ?? []
    const isTrue = () => equal(this.received, ofFriend) && must.every((text) => got().includes(text))
    for (let i = 0; i < 80 && !isTrue(); ++i) await sleep(100)
    await sleep(300) // for what comes twice
    if (!equal(this.received, ofFriend)) this.wrong.push(`read ${this.received}`)
    const inOrder = sent.map(([text]) => text).filter((text) => got().includes(text))
    if (!must.every((text) => got().includes(text)) || !equal(got(), inOrder))
      this.wrong.push(`sent ${must}, arrived ${got()}`)
    // What the removal has promised, an honest node knows.
    let known
    for (let i = 0; i < 30; ++i, await sleep(100)) {
      known = (await friend.lookup(permalink)).devices
      if (known.length === 1) break
    }
    if (known.length !== 1 || known[0] !== device) this.wrong.push(`${known.length} devices`)
    this.#isOver = true
    await this.#me.close()
  }
}

process.on('uncaughtException', (error) => {
  console.log(JSON.stringify({ crash: error.stack }))
  process.exit(1)
})
const jobs = []
for await (const line of createInterface(process.stdin)) jobs.push(JSON.parse(line))
await Promise.all(
  Array.from({ length: atOnce }, async () => {
    for (let job; (job = jobs.shift());) {
      const life = new Life(job.url)
      await life.live(job.cell[1] === 'prove').catch((error) => life.wrong.push(`ended: ${error.message}`))
      console.log(JSON.stringify({ cell: job.cell, wrong: life.wrong, errors: [...life.errors].filter(Boolean) }))
    }
  })
)
await friend.close()

import { nameOfKey } from '../box.js'
import { hash, hex, number, random, unhex } from '../crypto.js'
import { graceMs } from '../reading-keys.js'
import { dayMs } from '../values.js'

const lifeMs = 7 * dayMs

/** The keys of groups (docs/protocol.md, 17.3), under `groupkey/NAME`: {group, secret, audience, changes, by, made, came, isUsed}. */
export class GroupKeys {
  #device

  /** @param {import('../device.js').Device} device */
  constructor(device) {
    this.#device = device
  }

  /** @param {string} name */
  find(name) {
    return this.#device.state.get(`groupkey/${name}`)
  }

  #put(key) {
    this.#device.state.set({ [`groupkey/${nameOfKey(unhex(key.secret))}`]: key })
  }

  /** One that only the present devices of these members have. A new one is sent to each. @param {string} group @param {string[]} members @param {number} changes */
  choose(group, members, changes) {
    const { readers, state, sender, self } = this.#device
    const all = members.map((who) => ({ who, ...readers.of(who) }))
    const audience = hex(
      hash(
        'audience',
        ...all.flatMap(({ who, versions, able }) => [
          unhex(who),
          number(versions, 4),
          [able.length],
          unhex(able.join(''))
        ])
      )
    )
    const fits = (key) =>
      key.group === group &&
      key.audience === audience &&
      key.isUsed &&
      Math.abs(Date.now() - key.made) < lifeMs &&
      all.some(({ able }) => able.includes(key.by))
    const standing = state.under('groupkey/').find(([, key]) => fits(key))
    if (standing) return unhex(standing[1].secret)
    const secret = random(32)
    this.#put({
      group,
      secret: hex(secret),
      audience,
      changes,
      by: self.key,
      made: Date.now(),
      came: Date.now(),
      isUsed: true
    })
    for (const who of members) sender.note(who, { what: 'key', group, audience, changes }, secret)
    return secret
  }

  /** @param {any} note @param {Uint8Array} secret @param {import('../message.js').Facts} facts */
  take({ group, audience, changes }, secret, { device, time }) {
    if (secret.length !== 32 || this.find(nameOfKey(secret))) return
    this.#put({
      group,
      secret: hex(secret),
      audience,
      changes,
      by: device,
      made: Math.min(time, Date.now()),
      came: Date.now()
    })
  }

  /** When its maker posts with it, all have been sent it. @param {any} key @param {string} device */
  noteUse(key, device) {
    if (!key.isUsed && key.by === device) this.#put({ ...key, isUsed: true })
  }

  /** All that was in the inbox at this time has been read. @param {number} time */
  forget(time) {
    const { state } = this.#device
    for (const prefix of ['groupkey/', 'held/']) {
      for (const [name, { came }] of state.under(prefix))
        if (came + lifeMs + graceMs < time) state.shred({ [prefix + name]: null })
    }
  }
}

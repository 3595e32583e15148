// A device consists of parts. Each lists in `uses` what it needs of the others, and is given nothing else.

/**
 * @typedef {import('./messenger/messenger.js').Messenger} Messenger
 * @typedef {Omit<import('./device.js').Device, 'messenger'>} Core
 * @typedef {'groups' | 'rosters' | 'charters' | 'proposals' | 'rooms' | 'groupKeys' | 'groupNotes' | 'groupPosts' | 'groupSync' | 'posts' |
 *   'unannounced' | 'unconfirmed' | 'lateMembers' | 'postConfirmations' | 'unprovenChanges' | 'gaps'} GroupPart
 * @typedef {GroupPart | 'history' | 'marks' | 'ownCopies' | 'contacts' | 'handover' | 'backlog'} MessengerPart
 * @typedef {Pick<Messenger, MessengerPart> & { messenger: Omit<Messenger, MessengerPart> }} OfMessenger
 * @typedef {readonly (keyof Core | keyof OfMessenger)[]} Names
 * @typedef {<T>(Part: { uses: readonly string[], new (parts: any): T }) => T} Create
 */

/**
 * What a part of every client gets. The parts of a messenger may be absent.
 * @template {Names} Used
 * @typedef {Pick<Core & Partial<OfMessenger>, Used[number]>} Parts
 */

/**
 * What a part of a messenger gets.
 * @template {Names} Used
 * @typedef {Pick<Core & OfMessenger, Used[number]>} MessengerParts
 */

const deviceKey = Symbol()
/** The views of one kind of part share a prototype, which keeps their property accesses fast. @type {Map<object, object>} */
const prototypes = new Map()

/** Parts refer to each other, so a name is resolved when it is first used. A part is never replaced. @param {readonly string[]} names */
function prototypeFor(names) {
  const prototype = {}
  for (const name of names) {
    Object.defineProperty(prototype, name, {
      get() {
        const device = this[deviceKey]
        const found = device[name] ?? device.messenger?.[name]
        const value = typeof found === 'function' ? found.bind(device) : found
        if (value instanceof Object) Object.defineProperty(this, name, { value })
        return value
      }
    })
  }
  return prototype
}

/** Returns the function that creates the parts of this device. @param {object} device @returns {Create} */
export const partsOf = (device) => (Part) => {
  if (!prototypes.has(Part)) prototypes.set(Part, prototypeFor(Part.uses))
  return new Part({ __proto__: prototypes.get(Part), [deviceKey]: device })
}

/** The initial value of a field that `load` sets before anything uses it. @type {any} */
export const notLoaded = undefined

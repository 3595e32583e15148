// A device consists of parts. Each lists in `uses` what it needs of the others, and is given nothing else.

/**
 * @typedef {import('./device.js').Device} Core
 * @typedef {<T>(Part: { uses: readonly string[], new (parts: any): T }) => T} Create
 */

/**
 * What a part of the core gets.
 * @template {readonly (keyof Core)[]} Used
 * @typedef {Pick<Core, Used[number]>} Parts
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
        const found =
          name in device ? device[name] : device.layers.all.find((/** @type {object} */ layer) => name in layer)?.[name]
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

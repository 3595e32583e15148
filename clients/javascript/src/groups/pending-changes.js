/** @typedef {import('./charters.js').Change} Change */
/** @typedef {{ id: string, overtakers: Change[], waiters: (() => void)[], isStored?: boolean }} Call */

/**
 * The calls of `changeGroup` that are in progress. One that waits for a lookup can be overtaken by a later call, which it must not undo.
 */
export class PendingChanges {
  /** In the order in which they were made. @type {Set<Call>} */
  #calls = new Set()

  /** @param {string} id @param {(call: Call) => Promise<void>} work */
  async run(id, work) {
    /** @type {Call} */
    const call = { id, overtakers: [], waiters: [] }
    this.#calls.add(call)
    await work(call).finally(() => {
      this.#calls.delete(call)
      for (const wake of call.waiters) wake()
    })
  }

  /** A promise for each call of this group, which resolves when its change is stored or has failed. @param {string} id */
  unstored(id) {
    const calls = [...this.#calls].filter((call) => call.id === id && !call.isStored)
    return calls.map(({ waiters }) => new Promise((resolve) => waiters.push(() => resolve(null))))
  }

  /** What later calls have left of a change. @param {Call} call @param {Change} change */
  remainderOf({ overtakers }, change) {
    /** @type {(people: string[] | undefined, ...opposites: ('add' | 'remove' | 'promote' | 'demote')[]) => string[]} */
    const without = (people, ...opposites) =>
      (people ?? []).filter(
        (who) => !overtakers.some((later) => opposites.some((field) => later[field]?.includes(who)))
      )
    return {
      add: without(change.add, 'remove'),
      remove: without(change.remove, 'add'),
      promote: without(change.promote, 'remove', 'demote'),
      demote: without(change.demote, 'promote'),
      name: overtakers.some(({ name }) => name !== undefined) ? undefined : change.name
    }
  }

  /** @param {Call} call @param {Change} change */
  noteStored(call, change) {
    call.isStored = true
    for (const wake of call.waiters) wake()
    for (const earlier of this.#calls.has(call) ? this.#calls : []) {
      if (earlier === call) return
      if (earlier.id === call.id) earlier.overtakers.push(change)
    }
  }
}

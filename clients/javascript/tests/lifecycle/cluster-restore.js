// Admins change a group after a backup, the cluster is restored, and a device that knows nothing of that changes the group too.
import { act, available, pickDevice, wake } from './actors.js'
import { describe, holds, pickChange, record, requestOf, succeed, viewOf } from './group-steps.js'

/** @typedef {import('./group-steps.js').Change} Change */

/** The model cannot follow a message through a restore, so these devices stay offline until it is over. */
const hasQueue = ({ app }) => [...app.stored.keys()].some((key) => /^(out|wish|upload|change)\//.test(key))

export class ClusterRestore {
  #world
  #group
  /** As of the backup. */
  #admins = new Set()
  /** @type {Change[]} */
  #lost = []
  /** The devices that have been online since the backup. */
  #witnesses = []

  /** @param {import('./world.js').World} world */
  constructor(world) {
    this.#world = world
  }

  async afterBackup() {
    const world = this.#world
    const { model, random } = world
    const group = (this.#group = random.pick(model.livingGroups))
    if (!group) return
    this.#admins = new Set(group.admins)
    for (let count = 0; count < 3; ++count) {
      const device = pickDevice(world, (each) => group.admins.has(each.person) && !hasQueue(each))
      const change = device && pickChange(world, group, device)
      if (!change) continue
      await act(world, device, `changes ${group.name} after the backup: ${describe(change)}`, (client) =>
        client.changeGroup(group.id, requestOf(change))
      )
      record(world, group, change)
      this.#lost.push(change)
    }
    await wake(
      world,
      available(world).filter((each) => !hasQueue(each) && random.chance(0.3))
    )
    this.#witnesses = world.online
  }

  /** @param {number} index the end of the restored log */
  async afterRestore(index) {
    const world = this.#world
    const { model, random } = world
    const group = this.#group
    for (const step of model.steps) step.endIndex = Math.min(step.endIndex, index)
    world.noteRestore(index)
    if (!group) return
    const stale = pickDevice(
      world,
      (each) => this.#admins.has(each.person) && !this.#witnesses.includes(each) && !hasQueue(each)
    )
    const rival = stale && random.chance(0.8) ? await this.#fork(stale) : undefined
    // One member is enough to bring the record back.
    await wake(world, [random.pick(this.#witnesses)].filter(Boolean))
    await wake(world, this.#witnesses)
    world.count(rival ? 'forks after a restore' : 'restores without a fork')
    if (rival) await this.#merge(stale, rival)
  }

  /** @param {import('./model.js').Device} device @returns {Promise<Change>} */
  async #fork(device) {
    const world = this.#world
    const group = this.#group
    await wake(world, [device])
    const view = device.app.use((client) => viewOf(client, group))
    const person = world.random.pick(world.model.livingPeople.filter((each) => each !== device.person))
    const kind = view.members.includes(person.permalink) ? 'remove' : 'add'
    /** @type {Change} */
    const change = world.random.chance(0.2) ? { kind: 'name', title: world.model.newSecret() } : { kind, person }
    await act(world, device, `changes ${group.name} after the restore: ${describe(change)}`, (client) =>
      client.changeGroup(group.id, requestOf(change))
    )
    return change
  }

  /** Every removal must hold, and so must any other change that nothing contradicts. The model follows the rest. */
  async #merge(device, rival) {
    const world = this.#world
    const { model } = world
    const group = this.#group
    const view = world.online.map(({ app }) => app.use((client) => viewOf(client, group))).find(Boolean) ?? {
      members: [],
      admins: []
    }
    const lasting = this.#lost.filter(
      ({ person }, i) => !this.#lost.slice(i + 1).some((later) => later.person === person)
    )
    const isQuarrel =
      !group.admins.has(device.person) ||
      this.#admins.has(rival.person) ||
      this.#lost.some(({ kind }) => kind === 'promote')
    for (const change of [...lasting, rival]) {
      const isWithdrawal = change.kind === 'remove' || (change.kind === 'demote' && change.person !== rival.person)
      const isContested =
        isQuarrel || (change === rival ? this.#lost : [rival]).some(({ person }) => person === change.person)
      if (!holds(view, change) && view.name !== undefined && (isWithdrawal || !isContested))
        world.report(
          isWithdrawal ? 'removal-undone' : 'change-lost',
          ['restore'],
          `${describe(change)} in ${group.name}`
        )
    }
    for (const person of model.livingPeople) {
      record(world, group, { kind: view.members.includes(person.permalink) ? 'add' : 'remove', person })
      record(world, group, { kind: view.admins.includes(person.permalink) ? 'promote' : 'demote', person })
    }
    group.title = view.name
    group.isAbandoned = view.name === undefined
    await succeed(world)
  }
}

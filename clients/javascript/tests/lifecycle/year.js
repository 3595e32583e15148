import { checkContacts, checkDeviceList, checkFiles, checkGroups, checkObjects } from './account.js'
import { available, wake } from './actors.js'
import { days } from './calendar.js'
import { ClusterRestore } from './cluster-restore.js'
import { checkDelivery } from './delivery.js'
import * as devices from './device-steps.js'
import * as groups from './group-steps.js'
import { interruptOtherCall } from './interruptions.js'
import { lieAboutGroup } from './lying-node.js'
import * as messages from './message-steps.js'
import { KeySearch } from './secrecy.js'

/** @typedef {(world: import('./world.js').World) => Promise<boolean | void>} Step */

const names = ['ann', 'bob', 'cat', 'dan']
const stepsEachDay = 3
/** A day takes about a second. The limit only turns a client that never finishes into a finding. */
const dayMsMax = 180000

/** @type {[number, Step][]} */
const weightedSteps = [
  [24, messages.sendText],
  [4, messages.sendExpiring],
  [4, messages.sendFile],
  [3, messages.writeObject],
  [7, messages.crashWhileSending],
  [4, messages.setContact],
  [1, groups.createGroup],
  [10, groups.changeGroup],
  [8, groups.changeConcurrently],
  [2, groups.leaveGroup],
  [5, lieAboutGroup],
  [3, interruptOtherCall],
  [4, devices.makeRecoveryKey],
  [6, devices.invite],
  [4, devices.lose],
  [4, devices.removeDevice],
  [1, devices.signOut],
  [8, devices.recover],
  [0.2, devices.recoverWithFullList],
  [3, devices.backUp],
  [3, devices.restore],
  [3, devices.goAway],
  [3, devices.setWrongClock],
  [0.6, devices.erasePerson]
]

/** The simulated year of one seed, a day at a time. */
export class Year {
  #keySearch
  #restore
  #isAborted = false

  /** @param {import('./world.js').World} world */
  constructor(world) {
    this.world = world
    this.#keySearch = new KeySearch(world)
    this.#restore = new ClusterRestore(world)
  }

  async runDay() {
    const wasAborted = this.#isAborted
    await this.#run(() => this.#live())
    if (!wasAborted && (this.#isAborted || this.world.day === days.at(-1))) this.#keySearch.checkStores()
  }

  runAfterBackup() {
    return this.#run(() => this.#restore.afterBackup())
  }

  /** @param {number} index the end of the restored log */
  runAfterRestore(index) {
    return this.#run(async () => {
      await this.#restore.afterRestore(index)
      for (const device of this.world.online) checkGroups(this.world, device)
    })
  }

  /** After a step has failed, the model no longer describes the clients, so the remaining days are skipped. @param {() => Promise<void>} steps */
  async #run(steps) {
    if (this.#isAborted) return
    const { world } = this
    let timer
    const limit = new Promise((resolve, reject) => {
      timer = setTimeout(() => reject(Object.assign(new Error('the step never finished'), { code: 'stuck' })), dayMsMax)
    })
    try {
      await Promise.race([steps(), limit])
    } catch (error) {
      this.#isAborted = true
      world.report('step-failed', [error.code ?? error.name], error.what ?? error.stack)
    }
    clearTimeout(timer)
    await world.closeAll()
  }

  async #live() {
    const { world } = this
    const isFinal = world.day === days.at(-1)
    if (world.day === 0) await this.#begin()
    if (isFinal) await this.#bringEverybodyBack()
    else
      await wake(
        world,
        available(world).filter(() => world.random.chance(0.2))
      )
    await devices.useInvitations(world)
    this.#checkDeliveries()
    for (let taken = 0, tries = 0; !isFinal && taken < stepsEachDay && tries < 10 * stepsEachDay; ++tries) {
      if (await this.#take(world.random.weighted(weightedSteps))) ++taken
    }
    for (const device of world.online) await this.#check(device, isFinal)
  }

  async #begin() {
    await devices.createPeople(this.world, names)
    for (const step of [groups.createGroup, messages.setContact, devices.makeRecoveryKey, devices.makeRecoveryKey])
      await this.#take(step)
  }

  async #bringEverybodyBack() {
    const { world } = this
    for (const device of world.model.devices) Object.assign(device, { awayUntil: 0, skewUntil: 0 })
    await wake(world, available(world))
    while (await this.#take(devices.recover));
  }

  /** Returns whether the step was possible. @param {Step} step */
  async #take(step) {
    if ((await step(this.world)) === false) return false
    this.world.count(step.name)
    this.#checkDeliveries()
    return true
  }

  /** A device may go offline in the next step, and what it may lack depends on the day on which it read its inbox. */
  #checkDeliveries() {
    for (const device of this.world.online) checkDelivery(this.world, device, false)
  }

  /** @param {import('./model.js').Device} device @param {boolean} isFinal */
  async #check(device, isFinal) {
    const { world } = this
    const held = checkDelivery(world, device, isFinal)
    checkContacts(world, device)
    checkGroups(world, device)
    // A device that holds back its acknowledgement for a file has not read its inbox as far as the node knows.
    const holdsFile =
      world.model.retention && [...held.keys()].some((each) => each.openDay >= 0 && !device.opened.has(each))
    if (!holdsFile) this.#keySearch.checkKeysDeleted(device)
    await checkFiles(world, device, held)
    const isNew = world.model.dayOf(Math.max(device.joinedAt, device.restoredAt)) === world.day
    if (isFinal || isNew || days.indexOf(world.day) % 4 === 0) await checkObjects(world, device)
    if (isFinal || (isNew && device.origin === 'recovered')) await checkDeviceList(world, device)
    await world.settle()
  }
}

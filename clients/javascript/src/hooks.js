// The core does not know the layers above it. It calls these hooks, and a layer answers those that concern it.

/**
 * @typedef {import('./connection.js').Connection} Connection
 * @typedef {import('./errors.js').SignetError} SignetError
 * @typedef {import('./message.js').Draft} Draft
 * @typedef {import('./message.js').Facts} Facts
 * @typedef {{ link: string, index: number, n: number }} Place
 *
 * @typedef {object} DeviceHooks
 * @property {() => unknown} load The store is open.
 * @property {(connection: Connection) => Promise<void>} prepare Before a connection is used, and then hourly.
 * @property {(connection: Connection) => void} begin A connection is established.
 * @property {(time: import('./clock.js').Times | undefined) => void} caughtUp All that was in the inbox at this time has been read.
 * @property {() => void} devicesChanged This device has removed another one.
 * @property {(msMax: number) => Promise<unknown>} finishWork The application is closing the client.
 * @property {(error: SignetError) => void} end The client has stopped.
 * @property {() => Promise<void>} close The store is about to be closed.
 *
 * @typedef {object} InboxHooks
 * @property {() => void} mayDeliver There may be a listener now.
 * @property {() => number} handledMax The last position that may be acknowledged.
 * @property {(post: any, facts: Facts) => Promise<void>} takePost
 * @property {(facts: Facts, standing: import('./cutoff.js').Standing) => Promise<boolean>} takeMessage True if no lower layer gets it.
 * @property {() => void} delivered The inbox has shown a new message.
 * @property {(link: string) => boolean} expectsGone Whether the client itself has erased this message.
 * @property {() => void} gone A message was deleted before it was delivered.
 * @property {(hasChanged: boolean) => void} inboxIsReadAgain It has not changed if it was only pruned.
 * @property {(group: string) => void} knownPost The inbox still has a message of this room that was handled before.
 * @property {(facts: Facts) => boolean} needsRestricted Whether to ask for the key of a note that is restricted to other devices.
 * @property {(facts: Facts) => void} unreadable This device will not get the key of this message.
 * @property {(who: string, device: string, status: string) => void} presence
 * @property {(connection: Connection) => Promise<void>} catchUp Waits until the inbox is read, or the connection has ended.
 * @property {() => Promise<Connection>} readInbox The same across connections.
 *
 * @typedef {object} OutboxHooks
 * @property {(draft: Draft) => Draft | undefined} copyOf The note that shows a message to the author's other devices.
 * @property {() => (receipt: any) => void} publishing A batch is about to leave. The result takes its receipt.
 * @property {(message: any, place: Place, copy?: Place) => unknown} accepted `copy` was accepted in the same batch.
 * @property {(connection: Connection, message: any, place: Place, hasMoved: boolean) => void} acceptedAgain A post, after a restore.
 * @property {(message: any, error: SignetError) => void} refused
 * @property {(message: any) => void} dropped A restored store may have sent it already.
 * @property {(to: string) => Draft[]} dropEarlier Gives up what an earlier run has left for this recipient.
 * @property {(link: string) => void} erased
 * @property {(sent: Facts) => Promise<{ answered: Promise<unknown> }>} takeBack Asks the devices that have a message to delete it.
 * @property {(link: string) => Promise<void>} deleteCopies The nodes have erased a message.
 *
 * @typedef {object} GroupHooks
 * @property {(group: string) => string | undefined} roomOf Throws unless this identity is a member.
 * @property {(group: string) => boolean} isInGroup
 * @property {(group: string) => string[]} closeCircle The other members, if they are few.
 * @property {(draft: Draft, isOfEarlierRun?: boolean) => Promise<any>} post
 * @property {(group: string, fields: object) => Promise<any>} postNote
 * @property {() => import('./queue.js').Waiting[]} waiting The messages that have not reached the outbox.
 * @property {(connection: Connection, groups: string[]) => Promise<void>} refreshGroups Precedes `keyForPost`.
 * @property {(post: Draft) => import('./encryption.js').Choice} keyForPost
 *
 * @typedef {object} AccountHooks
 * @property {() => Record<string, any>} snapshot The sections of the account snapshot.
 * @property {(sections: Record<string, any>) => string[]} mergeSnapshot Returns the names of the sections that the layer uses.
 * @property {() => void} snapshotIsOutdated
 * @property {() => string[]} publicLanes The recipients whom the removal of a device names openly.
 * @property {(device: string) => string[]} signedBy The links that the removal of this device must prove.
 * @property {(link: string) => Promise<Facts | undefined>} findInHistory
 * @property {(key: string) => Promise<number>} giveHistory To an invitation. Resolves with the position of the inbox that it covers.
 * @property {(key: string) => Promise<void>} giveHistoryToRecoveryKey
 * @property {(key: string) => Promise<void>} lostHistoryOfRecoveryKey
 * @property {() => string[]} handedPrefixes The rows that a new device gets.
 * @property {(prefix: string, key: string, value: any, isProven: boolean) => boolean} takeHandedRow True if the layer has merged it.
 * @property {() => Promise<void>} handedOver
 *
 * @typedef {DeviceHooks & InboxHooks & OutboxHooks & GroupHooks & AccountHooks} AllHooks
 * @typedef {Partial<AllHooks>} Hooks
 */

/** Calls the layers above the core, the highest first. */
export class Layers {
  /** @type {{ hooks: any }[]} */
  all = []

  /** @type {<K extends keyof AllHooks>(name: K, ...values: Parameters<AllHooks[K]>) => ReturnType<AllHooks[K]>[]} */
  tell(name, ...values) {
    return this.all.filter(({ hooks }) => hooks[name]).map(({ hooks }) => hooks[name](...values))
  }

  /**
   * For a hook that only one layer answers. Without that layer, the result is undefined.
   * @type {<K extends keyof AllHooks>(name: K, ...values: Parameters<AllHooks[K]>) => ReturnType<AllHooks[K]> | undefined}
   */
  ask(name, ...values) {
    return this.all.find(({ hooks }) => hooks[name])?.hooks[name](...values)
  }

  /**
   * Waits for one layer after the other, until one resolves with true.
   * @type {<K extends keyof AllHooks>(name: K, ...values: Parameters<AllHooks[K]>) => Promise<boolean>}
   */
  async offer(name, ...values) {
    for (const { hooks } of this.all) if ((await hooks[name]?.(...values)) === true) return true
    return false
  }
}

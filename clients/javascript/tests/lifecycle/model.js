// What has happened in one seed. Fields that end in `At` are step numbers; Infinity means that it has not happened.

/**
 * @typedef {object} Person
 * @property {string} name
 * @property {string} permalink
 * @property {Map<Person, string>} contacts
 * @property {Set<Message>} versionsRead the object versions that one of its devices has read
 * @property {Set<string>} titlesShown the titles of groups that one of its devices has shown
 * @property {RecoveryKey} [recoveryKey]
 * @property {number} erasedAt
 * @property {number} onlineAt the last step at whose end a device of this person was online
 *
 * @typedef {{ text: string, hasHistory: boolean, madeAt: number, history: Set<Message> }} RecoveryKey
 *
 * @typedef {object} Device
 * @property {string} name
 * @property {Person} person
 * @property {import('./app.js').App} app
 * @property {'first' | 'invited' | 'recovered'} origin
 * @property {'invited' | 'usable' | 'lost' | 'removed'} state
 * @property {string} key its public key, or that of its invitation until that is used
 * @property {string} [invitation]
 * @property {RecoveryKey} [recoveryKey] the key with which it was recovered
 * @property {number} addedAt when it, or its invitation, entered the identity
 * @property {number} joinedAt when its own key entered the identity
 * @property {number} removedAt
 * @property {number} restoredAt when it first connected after its latest restore, or -1
 * @property {number} onlineAt the last step at whose end it was online
 * @property {number} awayUntil a day
 * @property {number} skewUntil the day on which its clock is corrected
 * @property {number} latestLocalDay the latest day that its clock has shown
 * @property {Set<Message>} inherited the history of the device that invited it, or of its recovery key
 * @property {Set<Message>} held what its history contained at the last check
 * @property {Set<Message>} excused what it lacks for a permitted reason
 * @property {Set<Message>} opened the files that it has opened
 * @property {{ stored: Map<string, string>, held: Set<Message>, takenAt: number }} [backup]
 * @property {Set<string>} marks what has happened to it, for the description of findings
 *
 * @typedef {object} Group
 * @property {string} name
 * @property {string} id
 * @property {Person} owner
 * @property {Set<Person>} admins
 * @property {string} title the name that its members see
 * @property {number} [changedAt] the step of its last change
 * @property {boolean} isAbandoned it has neither an admin nor a successor who can act, so it is no longer used
 * @property {{ person: Person, joinedAt: number, leftAt: number }[]} memberships
 *
 * @typedef {object} Message
 * @property {string} text unique; also the tag of its outcome, and the name of its file
 * @property {Device} sender
 * @property {Person} [recipient]
 * @property {Group} [group]
 * @property {number} expiresDay
 * @property {number} [openDay] for a file, the day from which its readers open it
 * @property {{ permalink: string, number: number }} [version]
 * @property {number} [index] its log index, once it is known to be accepted
 * @property {number} [refusedIndex] the log index of an earlier attempt that the room has refused
 * @property {string} [link]
 * @property {number} outcomeAt when the sender learned the outcome
 * @property {number} [interruptedAt] when the sender crashed while sending it
 * @property {boolean} [isQueued] it was in the store after that crash
 * @property {boolean} [hasEarlyCopy] so was its copy for the author's other devices
 */

/** Every text that must stay private begins with this. */
export const secretPrefix = 'lifecycle-secret-'

export class Model {
  /** @type {Person[]} */
  people = []
  /** @type {Device[]} */
  devices = []
  /** @type {Group[]} */
  groups = []
  /** By text. @type {Map<string, Message>} */
  messages = new Map()
  /** The versions of each object, oldest first. @type {Message[][]} */
  objects = []
  /** `endIndex` is the end of the log after the step. @type {{ day: number, text: string, endIndex: number }[]} */
  steps = []
  #secrets = 0

  /** @param {{ read: number, unread: number } | undefined} retention */
  constructor(retention) {
    this.retention = retention
  }

  /** The number of the current step. */
  get now() {
    return this.steps.length - 1
  }

  /** @param {number} step */
  dayOf(step) {
    return this.steps[step]?.day ?? Infinity
  }

  /** The step during which a log entry was written. @param {number} index */
  stepOf(index) {
    const step = this.steps.findIndex(({ endIndex }) => index <= endIndex)
    return step === -1 ? this.now : step
  }

  /** @param {Message} message */
  acceptedAt(message) {
    return message.index === undefined ? Infinity : this.stepOf(message.index)
  }

  newSecret() {
    return `${secretPrefix}${++this.#secrets}.`
  }

  /** @param {string} name */
  addPerson(name) {
    /** @type {Person} */
    const person = {
      name,
      permalink: '',
      contacts: new Map(),
      versionsRead: new Set(),
      titlesShown: new Set(),
      erasedAt: Infinity,
      onlineAt: -1
    }
    this.people.push(person)
    return person
  }

  /** @param {Pick<Device, 'person' | 'app' | 'origin'> & Partial<Device>} fields */
  addDevice(fields) {
    /** @type {Device} */
    const device = {
      name: `${fields.person.name}${this.devicesOf(fields.person).length + 1}`,
      state: 'usable',
      key: '',
      addedAt: this.now,
      joinedAt: this.now,
      removedAt: Infinity,
      restoredAt: -1,
      onlineAt: this.now,
      awayUntil: 0,
      skewUntil: 0,
      latestLocalDay: 0,
      inherited: new Set(),
      held: new Set(),
      excused: new Set(),
      opened: new Set(),
      marks: new Set(),
      ...fields
    }
    this.devices.push(device)
    return device
  }

  /** @param {Pick<Message, 'sender'> & Partial<Message>} fields */
  addMessage(fields) {
    /** @type {Message} */
    const message = { text: this.newSecret(), expiresDay: Infinity, outcomeAt: Infinity, ...fields }
    this.messages.set(message.text, message)
    return message
  }

  /** @param {{ tag: string, status: string, index?: number, link?: string }} outcome */
  noteOutcome({ tag, status, index, link }) {
    const message = this.messages.get(tag)
    if (!message) return
    message.outcomeAt = Math.min(message.outcomeAt, this.now)
    if (status === 'refused') return
    // A post that the room has refused is sent again under a new link. Its audience is that of the second attempt.
    if (message.group && message.link && link !== message.link && index)
      Object.assign(message, { refusedIndex: message.index, index, link })
    this.noteAccepted(message, { index, link })
  }

  /** @param {Message} message @param {{ index: number, link: string }} place */
  noteAccepted(message, { index, link }) {
    // A message that is sent again after its record was pruned has index 0. It was accepted before the crash.
    message.index ??= index || this.steps[message.interruptedAt].endIndex
    message.link ??= link
  }

  /** @param {Device} device */
  remove(device) {
    device.state = 'removed'
    device.removedAt = this.now
  }

  /** @param {Person} person */
  devicesOf(person) {
    return this.devices.filter((device) => device.person === person)
  }

  get livingPeople() {
    return this.people.filter(({ erasedAt }) => erasedAt === Infinity)
  }

  get livingGroups() {
    return this.groups.filter(({ isAbandoned }) => !isAbandoned)
  }

  /** @param {Group} group */
  membersOf(group) {
    const current = group.memberships.filter(
      ({ person, leftAt }) => leftAt === Infinity && person.erasedAt === Infinity
    )
    return current.map(({ person }) => person)
  }

  /** @param {Group} group @param {Person} person */
  join(group, person) {
    group.memberships.push({ person, joinedAt: this.now, leftAt: Infinity })
  }

  /** @param {Group} group @param {Person} person */
  leave(group, person) {
    group.memberships.findLast((each) => each.person === person).leftAt = this.now
    group.admins.delete(person)
  }
}

// The entitlement rules of docs/reference/message-access.md, as functions of the model. Nothing here looks at a client.
//
// If a message is accepted during the step that changes its audience, either order is possible. Whoever the change
// affects may then read the message, but does not have to.

/**
 * @typedef {import('./model.js').Model} Model
 * @typedef {import('./model.js').Device} Device
 * @typedef {import('./model.js').Message} Message
 * @typedef {import('./model.js').Person} Person
 */

const invitationDays = 30
const fileHoldDays = 30
const groupKeyDays = 7

/** @param {Model} model @param {Message} message @param {Person} person @param {'certainly' | 'possibly'} how */
function isAddressed(model, message, person, how) {
  if (!message.group) return person === message.recipient || person === message.sender.person
  const at = model.acceptedAt(message)
  const covers = ({ joinedAt, leftAt }) =>
    how === 'certainly' ? joinedAt < at && at < leftAt : joinedAt <= at && at <= leftAt
  return message.group.memberships.some((each) => each.person === person && covers(each))
}

/**
 * Whether retention, or the erasure of an admin, has deleted this person's addition or removal before the sender of a post read it.
 * Only a post that was queued before can be sent in that state.
 * @param {Model} model @param {Message} message @param {Person} person @param {'joinedAt' | 'leftAt'} change
 */
function isChangeUnknown(model, message, person, change) {
  const { group, interruptedAt } = message
  const at = model.acceptedAt(message)
  const isDeleted = (/** @type {number} */ step) =>
    group.abandonedAt < at || model.dayOf(at) - model.dayOf(step) > (model.retention?.unread ?? Infinity)
  return Boolean(
    group?.memberships.some(
      (each) => each.person === person && interruptedAt < each[change] && each[change] < at && isDeleted(each[change])
    )
  )
}

/** False for a queued post that left after its author's removal. @param {Model} model @param {Message} message */
export const isByMember = (model, message) => isAddressed(model, message, message.sender.person, 'possibly')

/**
 * Whether the erasure of an admin may have deleted the removal of a post's author before this person read it.
 * @param {Message} message @param {Person} reader
 */
export const isAuthorsRemovalErased = ({ group, sender }, reader) =>
  Boolean(group?.memberships.some(({ person, erasedFor }) => person === sender.person && erasedFor?.includes(reader)))

/** @param {Model} model @param {Device} device */
export const isLateInvitation = (model, device) =>
  device.origin === 'invited' && model.dayOf(device.joinedAt) - model.dayOf(device.addedAt) >= invitationDays

/**
 * Whether the device may be able to read an accepted message.
 * @param {Model} model
 * @param {Device} device
 * @param {Message} message
 */
export function mayRead(model, device, message) {
  const at = model.acceptedAt(message)
  const isAuthor = device.person === message.sender.person
  if (device === message.sender) return true
  if (device.removedAt < at) return false
  if (
    !isAuthor &&
    !isAddressed(model, message, device.person, 'possibly') &&
    !isChangeUnknown(model, message, device.person, 'leftAt')
  )
    return false
  if (device.origin !== 'recovered' || device.recoveryKey.hasHistory || message.version) return true
  // After a crash, the copy for the author's other devices is sent when the sender learns the outcome.
  return device.addedAt <= (isAuthor ? message.outcomeAt : at)
}

/**
 * Why the device must have an accepted message: it was addressed to the device, it was addressed to the recovery key of
 * the device, or it is part of a history that was handed over. Undefined if the device need not have it.
 * @param {Model} model @param {Device} device @param {Message} message
 * @returns {'device' | 'recovery-key' | 'handover' | undefined}
 */
export function entitlement(model, device, message) {
  const at = model.acceptedAt(message)
  const { sender, group } = message
  if (group && group.abandonedAt !== Infinity) return undefined
  if (device.inherited.has(message)) return 'handover'
  if (![device.person, sender.person].every((person) => isAddressed(model, message, person, 'certainly')))
    return undefined
  if (!group && device.person === sender.person) {
    // Only the sender can give its identity a copy, and not before it knows the outcome or after losing its store.
    if (message.outcomeAt === Infinity || (device === sender && at < device.restoredAt)) return undefined
  }
  if (device.addedAt < at) return 'device'
  return device.recoveryKey?.hasHistory && device.recoveryKey.madeAt < at ? 'recovery-key' : undefined
}

/** @param {Message} message */
const isErased = ({ sender, recipient }) => [sender.person, recipient].some((each) => each?.erasedAt < Infinity)

/**
 * The reasons for which the rules permit an entitled device to lack a message. Each requires that the app is told.
 * @param {Model} model @param {Device} device @param {Message} message
 * @returns {('deleted' | 'no-key' | 'incomplete-handover')[]}
 */
export function permittedLosses(model, device, message) {
  const { retention } = model
  const today = model.dayOf(model.now)
  const at = model.acceptedAt(message)
  const isRestored = at <= device.restoredAt
  // The rule for read messages waits for a device only if it had its own key at the time and has not acknowledged them.
  const ttl = !retention ? Infinity : device.joinedAt < at && !isRestored ? retention.unread : retention.read
  if (entitlement(model, device, message) === 'handover') {
    const isPastTtl = device.origin === 'recovered' && today - model.dayOf(device.recoveryKey.madeAt) > ttl
    return isPastTtl || isLateInvitation(model, device) ? ['incomplete-handover'] : []
  }
  const age = today - model.dayOf(at)
  const losses = []
  if (age > ttl || today > message.expiresDay || isErased(message)) losses.push('deleted')
  // Retention also deletes the message with the group key, which is older than the posts that use it.
  const mayKeyBeDeleted = message.group && age + groupKeyDays > ttl
  if (isRestored || mayKeyBeDeleted || isChangeUnknown(model, message, device.person, 'joinedAt')) losses.push('no-key')
  return /** @type {any} */ (losses)
}

/** Whether the nodes may have deleted an object version. @param {Model} model @param {Message} message */
export function mayBeDeleted(model, message) {
  const age = model.dayOf(model.now) - model.dayOf(model.acceptedAt(message))
  return isErased(message) || age > (model.retention?.read ?? Infinity)
}

/**
 * Whether a device that has not opened a file must still be able to.
 * @param {Model} model
 * @param {Device} device
 * @param {Message} message
 */
export function mustOpenFile(model, device, message) {
  if (!mayBeDeleted(model, message)) return true
  const at = model.acceptedAt(message)
  const holdsIt = device.person !== message.sender.person && device.joinedAt < at && device.restoredAt < at
  return holdsIt && !isErased(message) && model.dayOf(model.now) - model.dayOf(at) < fileHoldDays
}

/**
 * The groups of which retention may have deleted a change that no device of this person has read. The person learns of
 * it when an admin is next online, or with the next post if the group is new.
 * @param {Model} model @param {Person} person one that is about to connect
 * @param {number} today which may have no step yet
 */
export function groupsWithDeletedChanges(model, person, today) {
  const isDeleted = (/** @type {number} */ step) =>
    person.onlineAt < step && today - model.dayOf(step) > (model.retention?.unread ?? Infinity)
  return model.groups.filter(
    ({ memberships, changedAt }) =>
      changedAt.some(isDeleted) || memberships.some(({ joinedAt, leftAt }) => isDeleted(joinedAt) || isDeleted(leftAt))
  )
}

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

/** False for a queued post that left after its author's removal. @param {Model} model @param {Message} message */
export const isByMember = (model, message) => isAddressed(model, message, message.sender.person, 'possibly')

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
  if (!isAuthor && !isAddressed(model, message, device.person, 'possibly')) return false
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
  if (device.inherited.has(message)) return 'handover'
  if (![device.person, sender.person].every((person) => isAddressed(model, message, person, 'certainly')))
    return undefined
  if (!group && device.person === sender.person) {
    // The sender has its own copy when it knows the outcome, and loses it with its store.
    if (device === sender && (message.outcomeAt === Infinity || at < device.restoredAt)) return undefined
    // A message has a copy in its batch only if its sender knew of another device when it was queued.
    if (message.outcomeAt === Infinity && !message.hasEarlyCopy) return undefined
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
    const isPastTtl = today - model.dayOf(device.recoveryKey?.madeAt ?? device.addedAt) > ttl
    return isPastTtl ? ['incomplete-handover'] : []
  }
  const age = today - model.dayOf(at)
  const losses = []
  if (age > ttl || today > message.expiresDay || isErased(message)) losses.push('deleted')
  // Retention also deletes the message with the group key, which is older than the posts that use it.
  const mayKeyBeDeleted = message.group && age + groupKeyDays > ttl
  if (isRestored || mayKeyBeDeleted) losses.push('no-key')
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

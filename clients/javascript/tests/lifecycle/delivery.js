// Compares the history of a device with the entitlement rules.
import { entitlement, isByMember, mayRead, permittedLosses } from './rules.js'

/**
 * @typedef {import('./world.js').World} World
 * @typedef {import('./model.js').Model} Model
 * @typedef {import('./model.js').Device} Device
 * @typedef {import('./model.js').Message} Message
 */

const unknownLink = 'f'.repeat(64)

/**
 * The model's messages in the history of an online device, each with the client's view of it.
 * @param {World} world
 * @param {Device} device
 */
export function heldBy(world, device) {
  /** @type {Map<Message, any>} */
  const held = new Map()
  for (const shown of device.app.use((client) => client.history())) {
    const message = world.model.messages.get(shown.file?.name ?? shown.text)
    if (!message) continue
    if (held.has(message)) world.report('shown-twice', device.marks, `${device.name} has ${message.text} twice`)
    held.set(message, shown)
    // After a crash, a reader may be the first to show that the message was accepted.
    world.model.noteAccepted(message, shown)
    // The sender may have stored the outcome and crashed before reporting it.
    if (message.sender === device) message.outcomeAt = Math.min(message.outcomeAt, world.model.now)
  }
  return held
}

/**
 * What may explain a finding about this device and message.
 * @param {Model} model
 * @param {Device} device
 * @param {Message} message
 */
export function circumstancesOf(model, device, message) {
  const { sender, group } = message
  const hasLeft = ({ person, leftAt }) =>
    person === sender.person && model.acceptedAt(message) < leftAt && leftAt < Infinity
  const flags = {
    'sender-crashed': message.interruptedAt,
    'sender-removed': sender.state === 'removed',
    'author-left': group?.memberships.some(hasLeft),
    'own-copy': sender.person === device.person,
    handover: device.inherited.has(message)
  }
  return [...device.marks, ...Object.keys(flags).filter((name) => flags[name])]
}

/** How the app was told about a message. @param {Model} model @param {Device} device @param {Message} message */
function noticesOf(model, { app, person }, message) {
  const { link, group, sender } = message
  const isCopy = !group && sender.person === person
  // A post and a copy for the author arrive inside other messages, whose links the sender never learns.
  const lastStep = isCopy ? message.outcomeAt : model.acceptedAt(message)
  const isCarrier = ({ index }) => model.acceptedAt(message) <= model.stepOf(index) && model.stepOf(index) <= lastStep
  const errors = (code) => app.errors.filter((error) => error.code === code)
  const missing = app.use((client) => client.missing)
  const isListed = (entry) => entry.link === link || (isCopy && entry.from === person.permalink && isCarrier(entry))
  // docs/protocol.md, 9.1: the reference to a pruned record has index 0, and its link may be unknown.
  const isGone = (entry) =>
    entry.link === link || entry.link === unknownLink || ((group || isCopy) && (entry.index === 0 || isCarrier(entry)))
  return {
    'no-key': missing.some(isListed),
    deleted: app.gone.some(isGone) || Boolean(group && errors('withheld').some((error) => error.group === group.id)),
    'incomplete-handover': errors('withheld').some((error) => !error.group)
  }
}

/** @param {World} world @param {Device} device @param {Message} message @param {boolean} isFinal */
function checkAbsent(world, device, message, isFinal) {
  const { model } = world
  const report = (code, text) =>
    world.report(code, circumstancesOf(model, device, message), `${device.name} ${text} ${message.text}`)
  // A disappearing message follows the local clock too, since it must also disappear on a device that is offline.
  const hasExpiredLocally = device.latestLocalDay > message.expiresDay
  const hasExpired = world.day > message.expiresDay
  if (device.held.has(message)) {
    if (!hasExpired && !hasExpiredLocally) report('history-shrank', 'no longer has')
    return void device.excused.add(message)
  }
  const reason = entitlement(model, device, message)
  if (!reason || device.excused.has(message)) return
  const notices = noticesOf(model, device, message)
  const losses = permittedLosses(model, device, message)
  const mayHaveDisappeared = hasExpired ? reason === 'handover' || device.marks.has('wrong-clock') : hasExpiredLocally
  // Recovery brings back history only as far as the nodes still hold it.
  const needsNotice = device.origin !== 'recovered' || reason === 'device'
  const isPermitted = (loss) => notices[loss] || (!needsNotice && loss !== 'no-key')
  if (mayHaveDisappeared || losses.some(isPermitted)) {
    world.count('permitted losses')
    return void device.excused.add(message)
  }
  // The key of a post can still arrive from a member who is offline today. On the last day, everybody is online.
  if (message.group && notices['no-key'] && !isFinal) return
  const kind = message.group ? 'post' : 'message'
  if (losses.length > 0) report('loss-not-reported', `was not told (${losses.join(' or ')}) that it lacks`)
  else if (notices['no-key'] || notices.deleted) report(`${kind}-unreadable`, 'is entitled to, but reports as missing,')
  else report(`${kind}-lost`, 'is entitled to, and silently lacks,')
  device.excused.add(message)
}

/** @param {World} world @param {Device} device @param {Message} message @param {any} shown */
function checkPresent(world, device, message, shown) {
  const { model } = world
  const report = (code, text) =>
    world.report(code, circumstancesOf(model, device, message), `${device.name} shows ${message.text} ${text}`)
  if (Math.min(world.day, world.day + device.app.skew) > message.expiresDay) report('expired-shown', 'after its expiry')
  if (device.held.has(message)) return
  world.count('deliveries')
  if (!mayRead(model, device, message)) report('shown-to-outsider', 'without being entitled to it')
  if (!isByMember(model, message)) report('post-by-outsider', 'although its author had been removed')
  if (shown.from !== message.sender.person.permalink || !shown.private)
    report('wrong-attribution', 'with wrong details')
  const isListed = device.app.use((client) => client.missing).some(({ link }) => link === shown.link)
  if (isListed) report('missing-but-shown', 'and also lists it as missing')
}

/** Returns what the device holds. @param {World} world @param {Device} device @param {boolean} isFinal */
export function checkDelivery(world, device, isFinal) {
  const { model } = world
  const held = heldBy(world, device)
  for (const message of model.messages.values()) {
    if (held.has(message)) checkPresent(world, device, message, held.get(message))
    else if (message.index !== undefined) checkAbsent(world, device, message, isFinal)
    if (message.sender !== device || !message.isQueued || message.outcomeAt < Infinity) continue
    // A queued post is refused with an error, which has no tag, if its author is no longer a member.
    if (message.group && device.app.errors.some(({ code }) => code === 'not_a_member')) continue
    world.report('no-outcome', device.marks, `${device.name} had queued ${message.text} and never reported its outcome`)
  }
  device.held = new Set(held.keys())
  return held
}

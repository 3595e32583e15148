// What is not required in a mixed run, because release 0.2.0 cannot do it. Nothing here relaxes who may read a message.
//
// A device is degraded if a 0.2.0 client may have left it with outdated contacts or groups. It still exchanges private
// messages, but it takes no part in groups, and its contacts, groups and posts are not checked.

/**
 * @typedef {import('./model.js').Model} Model
 * @typedef {import('./model.js').Device} Device
 * @typedef {import('./model.js').Message} Message
 */

/**
 * 0.2.0 writes no account snapshot, so nothing restores what it has changed.
 * @param {Model} model
 * @param {Device} device
 */
export const lacksSnapshot = (model, device) => model.devicesOf(device.person).some(({ isOld }) => isOld)

/**
 * 0.2.0 ignores control messages from devices that have since been removed, and cannot replace deleted ones.
 * @param {Model} model @param {Device} device one that is about to connect
 */
export function hasMissedControlMessages(model, device) {
  const isMeanwhile = (/** @type {number} */ step) => device.onlineAt < step && step < Infinity
  const daysAway = model.dayOf(model.now) - model.dayOf(device.onlineAt)
  if (daysAway > (model.retention?.unread ?? Infinity)) return lacksSnapshot(model, device)
  if (!device.isOld) return false
  return (
    model.devices.some(({ removedAt }) => isMeanwhile(removedAt)) ||
    model.people.some(({ erasedAt }) => isMeanwhile(erasedAt))
  )
}

/** @param {Model} model @param {Device} device @param {Message} message */
export function isBeyondOldClient(model, device, { group, sender }) {
  if (!group) return false
  // 0.2.0 neither answers requests for a group key nor notices that a restored device needs one.
  if (device.isDegraded || (sender.isOld && device.restoredAt >= 0)) return true
  // It also validates a post against the current members.
  return device.isOld && group.memberships.some(({ person, leftAt }) => person === sender.person && leftAt < Infinity)
}

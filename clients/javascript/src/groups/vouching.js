// docs/protocol.md, section 17.7: which versions a device trusts to add and promote people.
import { unhex } from '../crypto.js'
import { cutoffOf, hasLink } from '../cutoff.js'
import { temporary } from '../receiver.js'
import { unique } from '../values.js'
import { Membership, knownPartOf, listedBy } from './membership.js'
import { isSigned, ownerOf } from './version.js'

/**
 * @typedef {import('../connection.js').Connection} Connection
 * @typedef {import('./membership.js').GroupRecord} GroupRecord
 * @typedef {import('./version.js').Version} Version
 */

export class Vouching {
  static uses = /** @type {const} */ (['directory', 'records', 'self'])

  #parts

  /** @param {import('./groups.js').GroupParts<typeof Vouching.uses>} parts */
  constructor(parts) {
    this.#parts = parts
  }

  /**
   * Resolves with the number of the last version that a proven device of somebody in charge has signed. That version vouches for all
   * earlier ones, because a client first removes the people whom it does not accept.
   * @param {Connection} connection @param {string} id @param {GroupRecord} record @param {GroupRecord} [before] as it is stored
   * @param {boolean} [trustsRemovedDevices]
   */
  async lastVouched(connection, id, record, before, trustsRemovedDevices = false) {
    const { records, self } = this.#parts
    const { versions, revoked, lostLinks } = record
    // A new member cannot know which devices were current before they were added, or those of an erased admin.
    const isNew = before ? this.#hasLeft(before) : !record.known
    const known = isNew ? undefined : record.known
    const joined = isNew ? versions.findLastIndex(({ add }) => add.includes(self.permalink)) + 1 : 0
    let vouched = Math.max(record.vouched, versions.findLastIndex(({ link }) => lostLinks?.includes(link)) + 1)
    const pending = versions.slice(vouched)
    const listed = listedBy(versions.slice(0, vouched))
    const signers = pending
      .filter(({ vouches }) => vouches)
      .flatMap(({ by, promote, successors }) => [by, ...promote, ...successors])
    if (signers.length === 0) return vouched
    await records.refresh(
      connection,
      unique([...signers, ...listed.admins, ...listed.successors, ...(known?.admins ?? [])])
    )
    let accepted = listed
    for (const version of pending) {
      const { number, by, parts } = version
      const isFounder = () =>
        known ? Membership.of(known).mayConvert(by, records.isErased) : by === ownerOf(id) || (isNew && parts > 0)
      const isEarly = trustsRemovedDevices || number < joined || (isNew && records.isErased(by))
      const isTrusted =
        version.vouches &&
        (number === 1 ? isFounder() : accepted.without(revoked).mayVouch(by, records.isErased)) &&
        (await this.#isProven(connection, version, isEarly, versions))
      if (isTrusted) [vouched, accepted] = [number, listed]
      else if (version.vouches && accepted === listed) accepted = listed.copy()
      if (accepted !== listed) accepted.apply(version, knownPartOf(record, version))
      listed.apply(version, version)
    }
    return vouched
  }

  /**
   * The removal of a device can name a version that a former member cannot read. The result, which is never stored, only tells
   * whose earlier posts they show.
   * @param {Connection} connection @param {string} id @returns {Promise<GroupRecord | undefined>}
   */
  async unprovenRecordOfFormerGroup(connection, id) {
    const { records, self } = this.#parts
    const record = records.find(id)
    if (!record || listedBy(record.versions).added.has(self.permalink)) return undefined
    return { ...record, vouched: await this.lastVouched(connection, id, record, record, true) }
  }

  /**
   * A removal needs no proof while the room shows it. Otherwise a node could make one last by showing it once, so the versions that
   * the room lacks are kept only as far as they are authentic.
   * @param {Connection} connection @param {GroupRecord} record @param {number} common how many of its versions the room has
   */
  async withoutForgeries(connection, record, common) {
    const members = new Set(record.versions.slice(0, record.vouched).flatMap(({ add }) => add))
    let length = Math.max(record.vouched, common, 1)
    for (const version of record.versions.slice(length)) {
      await this.#parts.records.refresh(connection, [version.by])
      if (version.vouches || !members.has(version.by) || !(await this.#isProven(connection, version, true))) break
      ++length
    }
    return { ...record, versions: record.versions.slice(0, length) }
  }

  /** A node cannot forge this, so whoever has left and is added again begins like a new member. @param {GroupRecord} record */
  #hasLeft({ versions }) {
    const { permalink, identity } = this.#parts.self
    const last = /** @type {Version} */ (versions.at(-1))
    return (
      last.remove.includes(permalink) &&
      last.by === permalink &&
      identity.devices.includes(last.device) &&
      isSigned(last)
    )
  }

  /**
   * A removed device may have been stolen, so its removal must name the version, or a later one that links to it.
   * @param {Connection} connection @param {Version} version @param {boolean} isEarly @param {Version[]} [chain] that contains it
   */
  async #isProven(connection, version, isEarly, chain = []) {
    const { directory, records } = this.#parts
    const { by, device, number } = version
    if (!isSigned(version)) return false
    if (directory.known(by).devices.includes(device)) return true
    if (records.isErased(by)) return isEarly
    if (directory.versions(by).length < directory.known(by).versions) {
      await directory.fetch(connection, unhex(by)).catch((/** @type {any} */ error) => {
        if (connection.isOver || temporary.includes(error.code)) throw error
      })
    }
    if (isEarly) return directory.versions(by).some(({ devices }) => devices.includes(device))
    const cutoff = cutoffOf(directory.versions(by), device)
    const named = cutoff && chain.findLast((each) => each.device === device && hasLink(cutoff, device, each.link))
    return Boolean(named && named.number >= number)
  }

  /**
   * The links that the removal of a device names: its last accepted version of each group. The groups that this identity can no
   * longer vouch for come first, because a removal has limited space.
   * @param {string} device
   */
  linksSignedBy(device) {
    const { records, self } = this.#parts
    const isAdmin = (/** @type {string} */ id) => Number(records.peopleOf(id).admins.includes(self.permalink))
    return records.ids
      .sort((a, b) => isAdmin(a) - isAdmin(b))
      .flatMap((id) => {
        const { versions = [], vouched = 0 } = records.find(id) ?? {}
        return versions.slice(0, vouched).findLast((each) => each.vouches && each.device === device)?.link ?? []
      })
  }
}

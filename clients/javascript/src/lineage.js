// docs/protocol.md, section 17.5: which devices may learn what another device knows of the past.

/** The outer content type of a note that some devices of its recipient cannot decrypt, and need not. */
export const restrictedType = 'restricted'

/**
 * For each current device that descends from a recovery, the device that was recovered. A recovery key is listed under its own key.
 * The signatures of the chain prove this, so the holder of a recovery key cannot claim another lineage.
 * @param {{ signers: string[], devices: string[], paper: string }[]} versions oldest first
 * @returns {Record<string, string>}
 */
export function lineagesOf(versions) {
  /** @type {Map<string, string | undefined>} */
  const lineages = new Map()
  const recoveryKeys = new Set()
  /** @type {string[]} */
  let before = []
  for (const { signers, devices, paper } of versions) {
    const sponsors = signers.filter((key) => before.includes(key))
    const isRecovery = sponsors.some((key) => recoveryKeys.has(key))
    const inherited = sponsors.map((key) => lineages.get(key)).find(Boolean)
    for (const device of devices.filter((key) => !before.includes(key)))
      lineages.set(device, isRecovery || device === paper ? device : inherited)
    recoveryKeys.add(paper)
    before = devices
  }
  return Object.fromEntries(
    [...lineages].flatMap(([device, lineage]) => (lineage && before.includes(device) ? [[device, lineage]] : []))
  )
}

/**
 * The keys under which a message can be meant for this device. A recovered device also stands for the recovery key.
 * @param {{ paper?: string, lineages: Record<string, string> }} identity @param {string} device
 */
export const addresseesOf = ({ paper, lineages }, device) => (paper && lineages[device] ? [device, paper] : [device])

/**
 * Whether this device descends from a recovery with the current recovery key, and not with an earlier one.
 * @param {{ signers: string[], devices: string[], paper: string }[]} versions oldest first @param {string} device
 */
export function descendsFromCurrentRecoveryKey(versions, device) {
  const recovered = lineagesOf(versions)[device]
  const recovery = versions.find(({ devices }) => devices.includes(recovered))
  return Boolean(recovery?.signers.includes(versions[versions.length - 1].paper))
}

/**
 * Whether `device` may read a note with history or old keys for `target`, another device of the same identity.
 * @param {Record<string, string>} lineages @param {string} device @param {string} target
 */
export const mayShare = (lineages, device, target) => [undefined, lineages[target]].includes(lineages[device])

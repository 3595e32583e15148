// docs/protocol.md, section 19: objects with versions.
import { withConnection } from './attachment.js'
import { base64, hex, random } from './crypto.js'
import { SignetError } from './errors.js'
import { Message, fromStored } from './message.js'
import { attempt, permalinkOf, wrong } from './values.js'

/** @typedef {Pick<import('./device.js').Device, 'account' | 'attachment' | 'client' | 'layers' | 'options' | 'receiver' | 'self'>} ObjectParts */

const behindMsMax = 20000

/** @type {(before?: Omit<import('signet-client').Version, 'previous'>) => import('signet-client').Version} */
export const nextVersion = (before = { permalink: hex(random(32)), number: 0, link: '' }) => ({
  permalink: before.permalink,
  number: before.number + 1,
  link: hex(random(32)),
  previous: before.link
})

/**
 * Another device may have the key. A messenger's history also has the versions that it read before it kept their keys.
 * @param {ObjectParts} parts @param {any} entry @returns {Promise<import('./message.js').Facts>}
 */
async function openVersion({ account, attachment, layers, receiver }, entry) {
  const open = () => attempt(() => receiver.open(entry))
  const facts = open() ?? (await account.load(await attachment.attached()).then(open))
  const stored = facts ? undefined : await layers.ask('findInHistory', hex(entry.link))
  return facts ?? (stored ? fromStored(stored) : receiver.open(entry))
}

/**
 * Returns the highest version that this identity has sent or received, verified and decrypted; or undefined.
 * @param {ObjectParts} parts @param {string} permalink @param {{ upTo?: number, index?: number }} how @returns {Promise<any>}
 */
export async function findVersion(parts, permalink, { upTo, index }) {
  const { attachment, receiver, self } = parts
  if (![upTo ?? 0, index ?? 0].every((each) => Number.isSafeInteger(each) && each >= 0))
    throw wrong('A version and an index must be non-negative integers')
  const request = { permalink: permalinkOf(permalink), up_to: upTo, index }
  for (let waitedMs = 1; ; waitedMs *= 2) {
    const answer = await withConnection(attachment, (connection) => connection.ask('object', request)).catch(
      (error) => error
    )
    if (answer.code === 'not_found') return undefined
    if (answer.code === 'behind' && waitedMs < behindMsMax) {
      await attachment.pause(waitedMs)
      continue
    }
    if (answer instanceof Error) throw answer
    const facts = await withConnection(attachment, async () =>
      openVersion(parts, await receiver.check(base64(answer.bytes)))
    )
    if (
      facts.version?.permalink !== permalink ||
      facts.version.number > (upTo ?? Infinity) ||
      !(facts.toMany || [facts.from, facts.to].includes(self.permalink))
    ) {
      throw new SignetError('untrue', 'The node returned a message that is not a version of this object')
    }
    return new Message(parts, {
      ...facts,
      position: 0,
      newest: { permalink, number: answer.newest, link: answer.newest_link }
    })
  }
}

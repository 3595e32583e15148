// A release that changes the format of a store incompatibly writes the row `format`, in the first line of a file. A store without it has format 1.
import { SignetError } from './errors.js'

/** Throws before anything is written to a store of a later release. @param {{ format?: string }} rows */
export function checkFormat({ format = '1' }) {
  if (format !== '1')
    throw new SignetError('store_too_new', `The store has format ${format}, and this release reads only format 1`)
}

export const missingStore = () =>
  new SignetError('store_damaged', 'The store has no identity, because it was deleted, cleared or evicted', {
    reason: 'missing',
    advice: 'Open it with a recovery key, or with an invitation from another device.'
  })

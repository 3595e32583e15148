// A release that changes the format of a store incompatibly writes the row `format`, in the first line of a file. A store without it has format 1.
import { SignetError } from './errors.js'

/** Throws before anything is written to a store of a later release. @param {{ format?: string }} rows */
export function checkFormat({ format = '1' }) {
  if (format !== '1')
    throw new SignetError('store_too_new', `The store has format ${format}, and this release reads only format 1`)
}

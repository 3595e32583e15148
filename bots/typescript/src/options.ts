import { BotError } from './errors.js'

/**
 * Throws for an option that would otherwise be ignored. The compiler does not notice one in JavaScript, or in an object
 * that is not a literal. The error does not name the option, because a misplaced argument may hold what a user wrote.
 */
export function checkOptions(options: unknown, names: readonly string[], of: string): void {
  const isKnown = ([name, value]: [string, unknown]) => value === undefined || names.includes(name)
  if (typeof options === 'object' && options !== null && Object.entries(options).every(isKnown)) return
  throw new BotError(`the options of ${of} must be an object with only these fields: ${names.join(', ')}`)
}

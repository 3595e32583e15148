/** @typedef {import('../message.js').Facts} Facts */
/** @typedef {import('../clock.js').Clock} Clock */

/** A text that sorts like the number. Anything but a count sorts as zero. @param {any} number */
export const padded = (number) => String(Number.isSafeInteger(number) && number > 0 ? number : 0).padStart(16, '0')

/** Sorts before all digits if the count is negative, and after them if it is positive. @param {any} restores see restores.js */
function prefixOf(restores) {
  if (restores > 0) return `~${padded(restores)}`
  return restores < 0 ? `!${padded(Number.MAX_SAFE_INTEGER + restores)}` : ''
}

/** Sorts messages in the order of the cluster. It does not depend on the message still being stored. @param {Facts} row */
export const orderOf = ({ restores, index, number, n, link }) =>
  `${prefixOf(restores)}${padded(index)}${padded(number ?? n)}${link}`

/** @param {Facts} row @param {Clock} clock */
export const isExpired = ({ expires }, clock) => expires !== undefined && expires <= clock.reached

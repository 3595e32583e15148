/** @typedef {import('../message.js').Facts} Facts */
/** @typedef {import('../clock.js').Clock} Clock */

/** A text that sorts like the number. Anything but a count sorts as zero. @param {any} number */
export const padded = (number) => String(Number.isSafeInteger(number) && number > 0 ? number : 0).padStart(16, '0')

/** Sorts messages in the order of the cluster. It does not depend on the message still being stored. @param {Facts} row */
export const orderOf = ({ index, number, n, link }) => `${padded(index)}${padded(number ?? n)}${link}`

/** @param {Facts} row @param {Clock} clock */
export const isExpired = ({ expires }, clock) => expires !== undefined && expires <= clock.reached

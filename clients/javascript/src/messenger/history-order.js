/** @typedef {import('../message.js').Facts} Facts */

/** A text that sorts like the number. Anything but a count sorts as zero. @param {any} number */
export const sortable = (number) => String(Number.isSafeInteger(number) && number > 0 ? number : 0).padStart(16, '0')

/** Sorts messages in the order of the cluster. It does not depend on the message still being stored. @param {Facts} row */
export const orderOf = ({ index, number, n, link }) => `${sortable(index)}${sortable(number ?? n)}${link}`

/** @param {Facts} row */
export const isExpired = ({ expires }) => expires <= Date.now()

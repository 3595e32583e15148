// The calendar and the retention rules are the same in every run, so a seed takes the same steps alone as beside
// others.

export const dayMs = 86400000

/** The days on which something happens. The gaps lie on both sides of the key lifetimes of 7 and 30 days. */
export const days = [0, 1, 4, 12, 21, 33, 36, 45, 62, 100, 102, 111, 135, 190, 193, 202, 240, 275, 284, 330, 365]

/** After this day's steps, the cluster is backed up and restored. */
export const restoreDay = 135

/** TTLs in days. They end at noon, so that the real time that a run takes never decides whether one has passed. */
const retention = { read: 10.5, unread: 95.5 }

/** Odd seeds run with retention rules. @param {number} seed */
export const retentionOf = (seed) => (seed % 2 === 1 ? retention : undefined)

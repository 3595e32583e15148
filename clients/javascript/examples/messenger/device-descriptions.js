// The kind and the date of each device, which bots/devices.py keeps.

/**
 * @typedef {import('./main.js').App} App
 * @typedef {{ kind: string, first_seen_ms: number }} Description
 */

/** The first match counts, because a user agent also names the products that it derives from. */
const browsers = { Edge: /Edg/, Firefox: /Firefox|FxiOS/, Chrome: /Chrome|CriOS/, Safari: /Safari/ }
const systems = {
  iPhone: /iPhone/,
  iPad: /iPad/,
  Android: /Android/,
  Windows: /Windows/,
  Mac: /Macintosh/,
  ChromeOS: /CrOS/,
  Linux: /Linux/
}

/** @param {Record<string, RegExp>} patterns */
const detect = (patterns) => Object.keys(patterns).find((name) => patterns[name].test(navigator.userAgent))

/** @param {App} app @param {string[]} keys @returns {Promise<Record<string, Description | undefined>>} */
export async function descriptionsOf({ me, names }, keys) {
  if (!names.bots.devices) return {}
  return JSON.parse(await me.query(names.bots.devices, 'describe', { text: keys.join(' ') }))
}

/** @param {App} app */
export async function describeThisDevice(app) {
  const { me, names } = app
  if (!names.bots.devices || (await descriptionsOf(app, [me.device]))[me.device]) return
  const kind = `${detect(browsers) ?? 'Browser'} on ${detect(systems) ?? 'an unknown system'}`
  await me.send(names.bots.devices, JSON.stringify({ key: me.device, kind }), { type: 'Describe', privacy: 'off' })
}

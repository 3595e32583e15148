// The elements of the pages. Strings always become text nodes, and are never parsed as HTML.
/** @typedef {Node | string | false | undefined} Content */
/** @typedef {Record<string, string>} Route */

/** @param {string} tag @param {Record<string, string>} attributes @param {Content[]} children */
export function element(tag, attributes, ...children) {
  const made = document.createElement(tag)
  for (const [name, value] of Object.entries(attributes)) made.setAttribute(name, value)
  for (const child of children) if (child) made.append(child)
  return made
}

/** @param {Route} route */
function addressOf(route) {
  return '#' + new URLSearchParams(Object.entries(route).filter(([, value]) => value))
}

/** @param {string} text @param {Route} route */
export function link(text, route) {
  return element('a', { href: addressOf(route) }, text)
}

/** @param {string} title @param {Content[]} children */
export function card(title, ...children) {
  return element('section', {}, element('h2', {}, title), ...children)
}

/** @param {Content[]} children */
export function note(...children) {
  return element('p', { class: 'note' }, ...children)
}

/** @param {Error} error */
export function alertOf(error) {
  return element('p', { role: 'alert', 'data-state': 'bad' }, error.message)
}

/** @param {string[]} titles @param {Content[][]} rows @param {string} ifEmpty */
export function table(titles, rows, ifEmpty) {
  if (rows.length === 0) return note(ifEmpty)
  const head = element('tr', {}, ...titles.map((title) => element('th', {}, title)))
  const body = element('tbody', {})
  for (const cells of rows)
    body.append(element('tr', {}, ...cells.map((cell, at) => element('td', { 'data-title': titles[at] }, cell))))
  return element('table', {}, element('thead', {}, head), body)
}

/** Empty values are left out. @param {Record<string, Content>} values */
export function fields(values) {
  const shown = Object.entries(values).filter(([, value]) => value)
  return element('dl', {}, ...shown.flatMap(([name, value]) => [element('dt', {}, name), element('dd', {}, value)]))
}

/** @param {Route} route @param {[name: string, title: string, choices?: string[]][]} inputs */
export function searchForm(route, inputs) {
  const form = document.createElement('form')
  for (const [name, title, choices] of inputs) {
    const input = document.createElement(choices ? 'select' : 'input')
    if (choices) input.append(new Option('any', ''), ...choices.map((each) => new Option(each, each)))
    input.name = name
    input.value = route[name] ?? ''
    form.append(element('label', {}, title, input))
  }
  form.append(element('button', {}, 'Search'))
  form.addEventListener('submit', (event) => {
    event.preventDefault()
    const entered = inputs.map(([name]) => [name, String(new FormData(form).get(name)).trim()])
    const before = location.href
    location.hash = addressOf({ ...route, after: '', ...Object.fromEntries(entered) })
    if (location.href === before) dispatchEvent(new HashChangeEvent('hashchange'))
  })
  return form
}

/** The words are quoted for a POSIX shell. @param {string[]} words */
export function command(...words) {
  const quoted = words.map((word) => (/^[\w./:=@-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`))
  return element('code', { class: 'command' }, ['signet', ...quoted].join(' '))
}

/** @param {string} state */
export function stateLabel(state) {
  const colour =
    { dead: 'bad', failed: 'bad', stopped: 'bad', retrying: 'warn', paused: 'warn', running: 'busy' }[state] ?? ''
  return element('span', { 'data-state': colour }, state)
}

/** @param {{ error: string, message?: string, line?: string }} [failure] */
export function failureSummary(failure) {
  if (!failure) return undefined
  const { error, message, line } = failure
  return element('p', { 'data-state': 'bad' }, error, message && `: ${message}`, line && ` at ${line}`)
}

/** A bar on a time axis. `start` and `length` are fractions of the axis.
 * @param {number} start @param {number} length @param {boolean} hasFailed */
export function bar(start, length, hasFailed) {
  const made = element('span', { 'data-state': hasFailed ? 'bad' : 'lead' })
  made.style.left = `${100 * start}%`
  made.style.width = `${100 * length}%`
  return element('div', { class: 'track' }, made)
}

/** @param {number} ms */
export function duration(ms) {
  if (ms < 1000) return `${Math.max(0, ms)} ms`
  if (ms < 120_000) return `${(ms / 1000).toFixed(1)} s`
  if (ms < 7_200_000) return `${Math.floor(ms / 60_000)} min`
  return ms < 172_800_000 ? `${Math.floor(ms / 3_600_000)} h` : `${Math.floor(ms / 86_400_000)} days`
}

/** @param {number} ms */
export function time(ms) {
  return new Date(ms).toJSON()?.replace('T', ' ').replace(/\..*/, ' UTC') ?? 'never'
}

/** A whole permalink would hide the rest of the row. @param {string} actor */
export function shortName(actor) {
  return actor.startsWith('user/') ? actor.slice(0, 13) : actor
}

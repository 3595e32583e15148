// Each view reads its data, and returns its cards. The fields are those of messages/admin/invocations.hpp.
import { ask, readPage, readStatus, readTrace } from './inspect-api.js'
import { bar, card, command, duration, element, failureSummary, fields, link, note } from './inspect-parts.js'
import { searchForm, shortName, stateLabel, table, time } from './inspect-parts.js'

/** @typedef {(route: Record<string, string>, signal: AbortSignal) => Promise<HTMLElement[]>} View */
/** @typedef {Record<string, any>} Fields */

const STATES = ['running', 'calling', 'sleeping', 'waiting', 'retrying', 'dead']
/** @type {Record<string, number>} */
const AGES = { '1 minute': 60_000, '10 minutes': 600_000, '1 hour': 3_600_000, '1 day': 86_400_000 }
const COUNTED_MAX = 100
const INDENTED_MAX = 20

/** @type {View} */
export async function bots(_, signal) {
  await ask('list', { limit: 1 }, signal) // reports a missing link even if there is no bot
  const rows = []
  for (const { name: bot, dead_letters: letters } of (await readStatus(signal)).bots ?? []) {
    const { invocations, after } = await ask('list', { bot, state: 'retrying', limit: COUNTED_MAX }, signal)
    const retrying = `${invocations.length}${after ? ' or more' : ''} retrying`
    rows.push([
      link(bot, { view: 'invocations', bot }),
      invocations.length > 0 ? link(retrying, { view: 'invocations', bot, state: 'retrying' }) : 'none',
      letters > 0 ? link(`${letters} dead`, { view: 'invocations', bot, state: 'dead' }) : 'none',
      link('Actors', { view: 'actors', bot }),
      command('bot', 'tail', bot)
    ])
  }
  return [card('Bots', table(['Bot', 'Failing', 'Dead letters', 'Actors', 'Log'], rows, 'No bot is deployed.'))]
}

/** @type {View} */
export async function actors(route, signal) {
  const { bot, kind, search, after } = route
  const page = await readPage('actors', 'actors', { bot, kind, search, after }, signal)
  const rows = page.actors.map((/** @type {Fields} */ { actor, state, turn, waiting }) => [
    STATES.includes(state) ? link(actor, { view: 'invocations', bot, search: actor }) : actor,
    stateLabel(state),
    String(turn),
    String(waiting),
    command('actor', 'state', bot, actor)
  ])
  return [
    card(
      `Actors of ${bot}`,
      searchForm(route, [
        ['kind', 'Kind'],
        ['search', 'Key contains']
      ]),
      table(['Actor', 'State', 'Turns', 'Mailbox', 'Stored state'], rows, 'No actors match.'),
      page.after && link('Next page', { ...route, after: page.after })
    )
  ]
}

/** @param {Fields} entry */
function describeWait({ waits_for: awaited, letter, until_ms: until, paused, killed }) {
  const more = [
    letter && `dead letter ${letter}`,
    until && `until ${time(until)}`,
    paused && 'the actor is paused',
    killed && 'a kill is pending'
  ]
  return [...awaited, ...more].filter(Boolean).join(', ')
}

/** @type {View} */
export async function invocations(route, signal) {
  const { bot, kind, state, search, after, age } = route
  const page = await readPage(
    'list',
    'invocations',
    { bot, kind, state, search, after, older_than_ms: AGES[age] },
    signal
  )
  const rows = page.invocations.map((/** @type {Fields} */ each) => [
    each.bot,
    link(shortName(each.actor), { view: 'invocation', bot: each.bot, actor: each.actor, letter: each.letter }),
    stateLabel(each.state),
    duration(page.now_ms - each.since_ms),
    describeWait(each),
    failureSummary(each.last_failure)
  ])
  return [
    card(
      state === 'dead' ? 'Dead letters' : 'Invocations',
      searchForm(route, [
        ['bot', 'Bot'],
        ['kind', 'Kind'],
        ['search', 'Key contains'],
        ['state', 'State', STATES],
        ['age', 'Older than', Object.keys(AGES)]
      ]),
      table(['Bot', 'Actor', 'State', 'Age', 'Waits for', 'Last error'], rows, 'No invocations match.'),
      page.after && link('Next page', { ...route, after: page.after })
    )
  ]
}

/** @param {Fields} entry */
function commandsFor({ bot, actor, letter }) {
  if (letter)
    return fields({
      'Run it again': command('bot', 'retry', bot, String(letter)),
      'Discard it': command('bot', 'drop', bot, String(letter))
    })
  return fields({
    'Cancel it, so that it can compensate': command(
      'bot',
      'cancel',
      bot,
      ...(actor.startsWith('user/') ? ['--user', actor.slice(5)] : ['--actor', actor])
    ),
    'End it without resuming it': command('invocation', 'kill', bot, actor)
  })
}

/** @param {Fields} details */
function journalOf({ journal, earlier_events: earlier, now_ms: now }) {
  const began = journal[0]?.time_ms
  const whole = Math.max(1, now - began)
  const rows = journal.map((/** @type {Fields} */ { time_ms: at, event, effects }, /** @type {number} */ index) => {
    const length = (journal[index + 1]?.time_ms ?? now) - at
    return [time(at), event, effects.join(', '), duration(length), bar((at - began) / whole, length / whole, false)]
  })
  return card(
    'Journal',
    earlier > 0 && note(`Earlier events that are not shown: ${earlier}.`),
    table(['Time', 'Event', 'Effects', 'Then waited', 'Timeline'], rows, 'No wait of this handler is recorded.')
  )
}

/** @type {View} */
export async function invocation({ bot, actor, letter = '0' }, signal) {
  const shown = await ask('show', { bot, actor, letter: Number(letter) }, signal)
  const failure = shown.last_failure
  const summary = fields({
    State: element('span', {}, stateLabel(shown.state), ` for ${duration(shown.now_ms - shown.since_ms)}`),
    Started: time(shown.started_ms),
    Release: String(shown.release),
    [shown.letter ? 'Details' : 'Waits for']: describeWait(shown),
    'Failed attempts': failure && String(shown.attempts),
    'Last error': failureSummary(failure),
    Trace: shown.trace && link('Trace of the request', { view: 'trace', id: shown.trace })
  })
  return [
    card(`${shown.bot} ${shown.actor}`, summary, failure?.trace && element('pre', {}, failure.trace)),
    journalOf(shown),
    card('Commands', commandsFor(shown))
  ]
}

/** @param {Fields} row */
function describeRow({ depth, kind, bot, actor, label, failed, other_trace: other }) {
  const who = `${bot} ${shortName(actor)}`.trim()
  const text = kind === 'turn' ? `${who}: ${label}` : kind === 'step' || !who ? label : `${label} to ${who}`
  const made = element('div', { 'data-state': kind === 'gap' ? 'warn' : '' }, text, failureSummary(failed))
  if (other) made.append(' ', link('Related trace', { view: 'trace', id: other }))
  made.style.paddingLeft = `${Math.min(depth, INDENTED_MAX)}em`
  return made
}

/** @type {View} */
export async function trace(route, signal) {
  const search = card('Traces', searchForm(route, [['id', 'Link of a message, or trace id']]))
  if (!route.id) return [search]
  /** @type {{ trace_id: string, rows: Fields[] }} */
  const tree = await readTrace(route.id, signal)
  const began = tree.rows.reduce((first, row) => Math.min(first, row.time_ms), Infinity)
  const whole = tree.rows.reduce((last, row) => Math.max(last, row.time_ms + row.duration_ms - began), 1)
  const rows = tree.rows.map((row) => [
    describeRow(row),
    row.outcome,
    `+${duration(row.time_ms - began)}`,
    ['turn', 'step'].includes(row.kind) && duration(row.duration_ms),
    bar((row.time_ms - began) / whole, row.duration_ms / whole, Boolean(row.failed))
  ])
  const shown = table(['Event', 'Outcome', 'Start', 'Duration', 'Timeline'], rows, '')
  return [search, card(`Trace ${tree.trace_id}`, note(`Started ${time(began)}`), shown, command('trace', route.id))]
}

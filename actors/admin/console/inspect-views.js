// Each view reads its data, and returns its cards. The fields are those of messages/admin/invocations.hpp.
import { ask, readPage, readStatus, readTrace } from './inspect-api.js'
import { alertOf, bar, card, command, duration, element, failureSummary, fields, link, note } from './inspect-parts.js'
import { searchForm, shortName, stateLabel, table, time } from './inspect-parts.js'

/** @typedef {(route: Record<string, string>, signal: AbortSignal) => Promise<HTMLElement[]>} View */
/** @typedef {Record<string, any>} Fields */

const STATES = ['running', 'calling', 'sleeping', 'waiting', 'retrying', 'dead']
const ENDINGS = ['done', 'refused', 'cancelled', 'failed']
/** @type {Record<string, number>} */
const AGES = { '1 minute': 60_000, '10 minutes': 600_000, '1 hour': 3_600_000, '1 day': 86_400_000 }
const COUNTED_MAX = 100
const MAIL_COUNTED_MAX = 1000
const INDENTED_MAX = 20

/** @type {View} */
export async function bots(_, signal) {
  await ask('list', { limit: 1 }, signal) // reports a missing link even if there is no bot
  const rows = []
  for (const { name: bot, dead_letters: letters, failed_invocations: failed } of (await readStatus(signal)).bots ??
    []) {
    const { invocations, after } = await ask('list', { bot, state: 'retrying', limit: COUNTED_MAX }, signal)
    const retrying = `${invocations.length}${after ? ' or more' : ''} retrying`
    rows.push([
      link(bot, { view: 'invocations', bot }),
      invocations.length > 0 ? link(retrying, { view: 'invocations', bot, state: 'retrying' }) : 'none',
      letters > 0 ? link(`${letters} dead`, { view: 'invocations', bot, state: 'dead' }) : 'none',
      failed > 0 ? link(`${failed} failed`, { view: 'invocations', bot, state: 'failed' }) : 'none',
      link('Actors', { view: 'actors', bot }),
      command('bot', 'tail', bot)
    ])
  }
  return [
    card('Bots', table(['Bot', 'Failing', 'Dead letters', 'Failed', 'Actors', 'Log'], rows, 'No bot is deployed.'))
  ]
}

/** @param {string} items @param {Fields} page */
function noMatch(items, page) {
  return page.after ? `No ${items} match so far. The next page continues the search.` : `No ${items} match.`
}

/**
 * The form stays if the search fails, so that a mistake can be corrected.
 * @param {string} title @param {HTMLElement} form @param {Promise<import('./inspect-parts.js').Content[]>} results
 */
async function searchCard(title, form, results) {
  return [card(title, form, ...(await results.catch((error) => [alertOf(error)])))]
}

/** @param {Record<string, string>} route @param {AbortSignal} signal */
async function findActors(route, signal) {
  const { bot, kind, search, after } = route
  const page = await readPage('actors', 'actors', { bot, kind, search, after }, signal)
  const rows = page.actors.map((/** @type {Fields} */ { actor, state, status, turn, waiting }) => [
    link(actor, { view: 'actor', bot, actor }),
    stateLabel(status === 'running' ? state : status),
    String(turn),
    waiting >= MAIL_COUNTED_MAX ? `${waiting} or more` : String(waiting)
  ])
  return [
    table(['Actor', 'State', 'Turns', 'Mailbox'], rows, noMatch('actors', page)),
    page.after && link('Next page', { ...route, after: page.after })
  ]
}

/** @type {View} */
export function actors(route, signal) {
  const form = searchForm(route, [
    ['kind', 'Kind'],
    ['search', 'Key contains']
  ])
  return searchCard(`Actors of ${route.bot}`, form, findActors(route, signal))
}

/** @type {View} */
export async function actor({ bot, actor }, signal) {
  const { status, turn, letter, state } = await ask('state', { bot, actor }, signal)
  const user = actor.startsWith('user/') && actor.slice(5)
  const summary = fields({
    Status: stateLabel(status === 'running' ? 'active' : status),
    Turn: String(turn),
    'Stopped by': letter && linkToLetter({ bot, letter }),
    Work: link('Its invocations', { view: 'invocations', bot, search: actor })
  })
  const commands = fields({
    'Show its timers and tables':
      turn > 0 && (user ? command('bot', 'state', bot, '--user', user) : command('actor', 'state', bot, actor)),
    'Let it run again':
      status === 'paused' &&
      (user ? command('bot', 'resume', bot, '--user', user) : command('actor', 'resume', bot, actor)),
    'Replace its state with standard input': command('actor', 'set', bot, actor, '--if-turn', String(turn))
  })
  return [
    card(`${bot} ${actor}`, summary),
    card('Stored state', state === null ? note('It has none.') : element('pre', {}, state)),
    card('Commands', commands)
  ]
}

/** @param {Fields} entry */
function describeWait({
  bot,
  waits_for: awaited,
  awaited_letters: letters = [],
  letter,
  until_ms: until,
  paused,
  killed
}) {
  const more = [
    ...letters.map(
      (/** @type {Fields} */ each) => `dead letter ${each.letter}${each.bot === bot ? '' : ` of ${each.bot}`}`
    ),
    letter && `dead letter ${letter}`,
    until && `until ${time(until)}`,
    paused && 'the actor is paused',
    killed && 'a kill is pending'
  ]
  return [...awaited, ...more].filter(Boolean).join(', ')
}

/** @param {Record<string, string>} route @param {AbortSignal} signal */
async function findInvocations(route, signal) {
  const { bot, kind, state, search, after, age } = route
  const page = await readPage(
    'list',
    'invocations',
    { bot, kind, state, search, after, older_than_ms: AGES[age] },
    signal
  )
  const rows = page.invocations.map((/** @type {Fields} */ each) => [
    each.bot,
    link(shortName(each.actor), {
      view: 'invocation',
      bot: each.bot,
      actor: each.actor,
      letter: each.letter,
      record: each.record
    }),
    stateLabel(each.state),
    duration(page.now_ms - each.since_ms),
    describeWait(each),
    failureSummary(each.last_failure)
  ])
  return [
    table(['Bot', 'Actor', 'State', 'Age', 'Waits for', 'Last error'], rows, noMatch('invocations', page)),
    page.after && link('Next page', { ...route, after: page.after })
  ]
}

/** @type {View} */
export function invocations(route, signal) {
  const form = searchForm(route, [
    ['bot', 'Bot'],
    ['kind', 'Kind'],
    ['search', 'Key contains'],
    ['state', 'State', [...STATES, ...ENDINGS]],
    ['age', 'Older than', Object.keys(AGES)]
  ])
  return searchCard(route.state === 'dead' ? 'Dead letters' : 'Invocations', form, findInvocations(route, signal))
}

/** @param {Fields} entry */
function commandsForLetter({ bot, letter, choices }) {
  const number = String(letter)
  const isStep = choices.kind === 'step' && choices.can_retry
  const drop = isStep ? 'Let the step fail' : choices.caller_waits ? 'Discard it, and refuse its caller' : 'Discard it'
  const retry = choices.needs_force ? 'Run it again, although its caller has moved on' : 'Run it again'
  return fields({
    [retry]: choices.can_retry && command('bot', 'retry', bot, number, ...(choices.needs_force ? ['--force'] : [])),
    'It cannot be retried': choices.retry_error,
    'Cancel it, so that it can compensate': choices.can_cancel && command('bot', 'cancel', bot, '--letter', number),
    [drop]: command('bot', 'drop', bot, number)
  })
}

/** @param {{ bot: string, letter: number }} of */
function linkToLetter({ bot, letter }) {
  return link(`dead letter ${letter}`, { view: 'invocation', bot, letter: String(letter) })
}

/** @param {Fields} entry */
function commandsFor({ bot, actor, letter, record, current_release: current, awaited_letters: awaited = [] }) {
  if (record)
    return fields({
      'Show its input and result': command('invocation', 'show', bot, '--record', record),
      'Decide about': letter && linkToLetter({ bot, letter })
    })
  const selected = actor.startsWith('user/') ? ['--user', actor.slice(5)] : ['--actor', actor]
  return fields({
    [`Continue it on release ${current}`]: current && command('bot', 'move', bot, ...selected),
    'Decide about':
      awaited.length > 0 &&
      element('span', {}, ...awaited.flatMap((/** @type {any} */ each) => [linkToLetter(each), ' '])),
    'Cancel it, so that it can compensate': command('bot', 'cancel', bot, ...selected),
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

/** @param {Fields} contents */
function contentsOf({ input, results }) {
  const describe = (/** @type {string} */ role, /** @type {Fields} */ { kind, type, text, base64url }) => [
    note(`${role}: ${kind} ${type || '(no contents are stored)'}${base64url ? ', as base64url' : ''}`),
    (text || base64url) && element('pre', {}, text || base64url)
  ]
  return card(
    'Contents',
    ...(input ? describe('Input', input) : [note('Its input was not found in the log.')]),
    ...results.flatMap((/** @type {Fields} */ each) => describe('Result', each))
  )
}

/** It has ended, or its dead letter was retried or dropped, since the link was made.
 * @param {string} bot @param {string | undefined} actor @param {string} letter */
function endedInvocation(bot, actor, letter) {
  const list = (/** @type {string} */ state) => link(state, { view: 'invocations', bot, search: actor ?? '', state })
  const what =
    letter === '0' ? 'This invocation has ended.' : `Dead letter ${letter} is gone: it was retried or dropped.`
  return card(
    `${bot} ${actor ?? ''}`,
    element('p', {}, what),
    fields({
      'Finished invocations': element('span', {}, ...ENDINGS.flatMap((state) => [list(state), ' '])),
      'In progress or dead': link('Invocations', { view: 'invocations', bot, search: actor ?? '' })
    })
  )
}

/** @type {View} */
export async function invocation({ bot, actor, letter = '0', record }, signal) {
  const which = { bot, actor, letter: record ? 0 : Number(letter), record }
  const shown = await ask('show', which, signal).catch((error) => {
    if (error.cause !== 'not_found' || record) throw error
  })
  if (!shown) return ask('list', { bot, limit: 1 }, signal).then(() => [endedInvocation(bot, actor, letter)])
  const failure = shown.last_failure
  const age = duration(shown.now_ms - shown.since_ms)
  const summary = fields({
    State: element('span', {}, stateLabel(shown.state), record ? ` ${age} ago` : ` for ${age}`),
    Started: time(shown.started_ms),
    Release: shown.release + (shown.current_release ? `, pinned; the bot runs release ${shown.current_release}` : ''),
    [shown.letter ? 'Details' : 'Waits for']: describeWait(shown),
    'Failed attempts': failure && String(shown.attempts),
    'Last error': failureSummary(failure),
    Actor: link('Its stored state', { view: 'actor', bot, actor: shown.actor }),
    Trace: shown.trace && link('Trace of the request', { view: 'trace', id: shown.trace })
  })
  return [
    card(`${shown.bot} ${shown.actor}`, summary, failure?.trace && element('pre', {}, failure.trace)),
    ...(record || shown.letter ? [contentsOf(await ask('contents', which, signal))] : []),
    ...(record ? [] : [journalOf(shown)]),
    card('Commands', shown.choices ? commandsForLetter(shown) : commandsFor(shown))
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
  /** @type {{ trace_id: string, rows: Fields[] } | void} */
  const tree = await readTrace(route.id, signal).catch((error) => search.append(alertOf(error)))
  if (!tree) return [search]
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

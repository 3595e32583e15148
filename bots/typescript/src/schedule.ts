// When a recurring timer is due: docs/bots/schedules.md. tests/vectors/schedules.json has the cases that the node passes too.
import { invalidRule, parseCron, type CronRule } from './cron.js'
import { BotError } from './errors.js'
import type { TimerChange } from './protocol.js'
import { hasZoneFiles, isInstalledZone, isZoneName } from './zone-files.js'

const MINUTE = 60_000
const DAY = 86_400_000
const YEAR = 366 * DAY
/** The rarest rule, 29 February on one day of the week, has gaps of up to 40 years. */
const SEARCH_SPAN = 41 * YEAR

/** Gives the difference between local time and UTC at an instant. */
type Zone = (time: number) => number

const zones = new Map<string, Zone>([['UTC', () => 0]])

/** Throws a BotError for a schedule that a node would refuse. */
export function checkSchedule({ zone, ...rule }: Omit<TimerChange, 'name'>, now: number): void {
  nextRun(rule, now, now)
  if (!zone || zone === 'UTC') return
  if (!isZoneName(zone))
    throw new BotError('invalid time zone name; use a capitalised IANA name without spaces, such as "Europe/Berlin"')
  const isKnown = hasZoneFiles() ? isInstalledZone(zone) : makeFormat(zone) !== undefined
  if (!isKnown) throw unknownZone(zone)
}

function unknownZone(name: string): BotError {
  const advice = 'use an IANA name such as "Europe/Berlin", and check that tzdata is installed'
  return new BotError(`unknown time zone "${name}"; ${advice}`)
}

/** Returns the first run after `now`. `previous` is when the last run was due, or `now` for a new timer. */
export function nextRun(
  { every_ms = 0, cron, zone }: Omit<TimerChange, 'name'>,
  previous: number,
  now: number
): number {
  const after = Math.max(previous, now)
  if (cron !== undefined) return nextMatch(cron, findZone(zone || 'UTC'), after)
  if (every_ms < 1000 || every_ms > 100 * YEAR)
    throw new BotError('a recurring timer needs a cron rule, or an interval from 1 second to 100 years')
  return after + every_ms - ((after - previous) % every_ms)
}

function nextMatch(text: string, zone: Zone, after: number): number {
  const rule = parseCron(text)
  for (let day = (Math.floor(after / DAY) - 1) * DAY; day < after + SEARCH_SPAN; day += DAY) {
    if (!rule.matchesDay(new Date(day))) continue
    const runs = runsOfDay(rule, zone, day).filter((time) => time > after)
    if (runs.length > 0) return Math.min(...runs)
  }
  throw invalidRule(text, 'it never matches')
}

/** `day` is the local midnight, counted as if the zone were UTC. */
function runsOfDay({ times, followsClock }: CronRule, zone: Zone, day: number): number[] {
  const [from, to] = [day - DAY, day + 2 * DAY]
  const [before, after] = [zone(from), zone(to)]
  const change = before === after ? Infinity : findChange(zone, from, to)
  return times.flatMap((minutes) => {
    const local = day + minutes * MINUTE
    const passes = [local - before < change ? local - before : [], local - after >= change ? local - after : []].flat()
    return followsClock ? passes : (passes[0] ?? change)
  })
}

/** Returns the first instant at which the offset differs from that at `from`. */
function findChange(zone: Zone, from: number, to: number): number {
  const before = zone(from)
  while (to - from > 1) {
    const middle = Math.floor((from + to) / 2)
    if (zone(middle) === before) from = middle
    else to = middle
  }
  return to
}

function findZone(name: string): Zone {
  const zone = zones.get(name) ?? loadZone(name)
  zones.set(name, zone)
  return zone
}

function loadZone(timeZone: string): Zone {
  const format = makeFormat(timeZone)
  if (!format) throw unknownZone(timeZone)
  return (time) => {
    const [, sign = '+', hours = 0, minutes = 0] = /GMT([+-])(\d+):(\d+)/.exec(format.format(time)) ?? []
    return (sign === '+' ? 1 : -1) * (Number(hours) * 60 + Number(minutes)) * MINUTE
  }
}

/** Intl also accepts offsets and names in lower case, which the node does not. */
function makeFormat(timeZone: string): Intl.DateTimeFormat | undefined {
  if (!isZoneName(timeZone)) return undefined
  try {
    return new Intl.DateTimeFormat('en-US', { timeZone, timeZoneName: 'longOffset' })
  } catch {
    return undefined
  }
}

// Which schedules a node accepts: docs/bots/schedules.md. tests/vectors/schedules.json has the cases that the node passes too.
import { invalidRule, parseCron } from './cron.js'
import { BotError } from './errors.js'
import type { TimerChange } from './protocol.js'
import { hasZoneFiles, isInstalledZone, isZoneName } from './zone-files.js'

const DAY = 86_400_000
const YEAR = 366 * DAY
/** The rarest rule, 29 February on one day of the week, has gaps of up to 40 years. */
const SEARCH_SPAN = 41 * YEAR

/** Throws a BotError for a schedule that a node would refuse. */
export function checkSchedule({ every_ms = 0, cron, zone }: Omit<TimerChange, 'name'>, now: number): void {
  if (cron !== undefined) checkRule(cron, now)
  else if (every_ms < 1000 || every_ms > 100 * YEAR)
    throw new BotError('a recurring timer needs a cron rule, or an interval from 1 second to 100 years')
  if (zone && zone !== 'UTC') checkZone(zone)
}

function checkRule(text: string, now: number): void {
  const matchesDay = parseCron(text)
  for (let day = now; day < now + SEARCH_SPAN; day += DAY) if (matchesDay(new Date(day))) return
  throw invalidRule(text, 'it never matches')
}

function checkZone(name: string): void {
  if (!isZoneName(name))
    throw new BotError('invalid time zone name; use a capitalised IANA name without spaces, such as "Europe/Berlin"')
  if (hasZoneFiles() ? isInstalledZone(name) : isKnownToIntl(name)) return
  const advice = 'use an IANA name such as "Europe/Berlin", and check that tzdata is installed'
  throw new BotError(`unknown time zone "${name}"; ${advice}`)
}

function isKnownToIntl(timeZone: string): boolean {
  try {
    return Boolean(new Intl.DateTimeFormat('en-US', { timeZone }))
  } catch {
    return false
  }
}

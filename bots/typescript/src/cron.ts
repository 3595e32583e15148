// Cron rules: docs/bots/schedules.md.
import { BotError } from './errors.js'

interface Field {
  title: string
  min: number
  max: number
  names?: string[]
}

const MINUTE: Field = { title: 'minute', min: 0, max: 59 }
const HOUR: Field = { title: 'hour', min: 0, max: 23 }
const DAY: Field = { title: 'day of the month', min: 1, max: 31 }
const MONTH: Field = {
  title: 'month',
  min: 1,
  max: 12,
  names: 'jan feb mar apr may jun jul aug sep oct nov dec'.split(' ')
}
const WEEKDAY: Field = { title: 'day of the week', min: 0, max: 7, names: 'sun mon tue wed thu fri sat'.split(' ') }

const SHORTHANDS = new Map([
  ['@hourly', '0 * * * *'],
  ['@daily', '0 0 * * *'],
  ['@weekly', '0 0 * * 0'],
  ['@monthly', '0 0 1 * *'],
  ['@yearly', '0 0 1 1 *']
])

export function invalidRule(text: string, reason: string): BotError {
  return new BotError(`invalid cron rule "${text}": ${reason}`)
}

/** Checks all fields, and returns whether the rule matches a day, whose UTC fields are the local date. */
export function parseCron(text: string): (day: Date) => boolean {
  if (!/^[\t -~]{0,256}$/.test(text))
    throw new BotError('invalid cron rule: use at most 256 printable ASCII characters')
  const normal = text.trim().toLowerCase()
  const fields = (SHORTHANDS.get(normal) ?? normal).split(/[ \t]+/)
  if (fields.length !== 5) throw invalidRule(text, `write five fields, or one of ${[...SHORTHANDS.keys()].join(', ')}`)
  const [minute, hour, day, month, weekday] = fields as [string, string, string, string, string]
  parseField(text, minute, MINUTE)
  parseField(text, hour, HOUR)
  const days = parseField(text, day, DAY)
  const months = parseField(text, month, MONTH)
  const weekdays = parseField(text, weekday, WEEKDAY).map((value) => value % 7)
  const isEitherEnough = !day.startsWith('*') && !weekday.startsWith('*')
  return (date) => {
    const [isDay, isWeekday] = [days.includes(date.getUTCDate()), weekdays.includes(date.getUTCDay())]
    return months.includes(date.getUTCMonth() + 1) && (isEitherEnough ? isDay || isWeekday : isDay && isWeekday)
  }
}

function parseField(text: string, list: string, field: Field): number[] {
  const values = new Set<number>()
  for (const item of list.split(',')) {
    const parts = /^(?:\*|(?<from>\w+)-(?<to>\w+))(?:\/(?<step>\d+))?$|^(?<only>\w+)$/.exec(item)?.groups
    const first = valueOf(parts?.only ?? parts?.from, field) ?? field.min
    const end = valueOf(parts?.only ?? parts?.to, field) ?? field.max
    const last = field === WEEKDAY && end === 0 && first > 0 ? field.max : end // Sunday also ends the week.
    const step = Number(parts?.step ?? 1)
    if (step < 1 || step > field.max + 1)
      throw invalidRule(text, `the step in "${item}" must be from 1 to ${field.max + 1}`)
    const isValid = parts && field.min <= first && first <= last && last <= field.max
    if (!isValid)
      throw invalidRule(text, `"${item}" is no valid ${field.title}, which is from ${field.min} to ${field.max}`)
    for (let value = first; value <= last; value += step) values.add(value)
  }
  return [...values]
}

function valueOf(word: string | undefined, { min, names = [] }: Field): number | undefined {
  if (word === undefined) return undefined
  if (names.includes(word)) return min + names.indexOf(word)
  return /^\d+$/.test(word) ? Number(word) : NaN
}

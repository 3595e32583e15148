import { sizeOfContent } from './bytes.js'
import { BotError } from './errors.js'
import { LIMITS, checkLimit } from './limits.js'
import { isCallbackTimer, type Mail, type Outgoing, type Row, type TimerChange } from './protocol.js'

/** What the node counts for each item beside its content: `size_of(bot_turn)`. */
const OVERHEAD_BYTES = { turn: 512, message: 512, person: 32, timer: 64, mail: 160, row: 96 }

const bytesOf = (text = ''): number => Buffer.byteLength(text)

/** What a handler has done in one turn. An addition that exceeds a limit throws, and changes nothing. */
export class Changes {
  readonly seals = new Set<number>()
  /** Set once the handler has read or written the state. */
  state?: { value: unknown }

  readonly #sent: Outgoing[] = []
  readonly #timers: TimerChange[] = []
  readonly #mail: Mail[] = []
  readonly #rows = new Map<string, Row>()
  readonly #cancels: readonly Mail[]
  #messageBytes = 0
  #audience = 0
  #mailAndRowBytes = 0
  #turnBytes = OVERHEAD_BYTES.turn

  /** `cancels` are sent in the same turn, so they count towards its limits. */
  constructor(cancels: readonly Mail[] = []) {
    this.#cancels = cancels
    for (const { actor } of cancels) this.#mailAndRowBytes += bytesOf(actor)
  }

  get sent(): readonly Outgoing[] {
    return this.#sent
  }

  get timers(): readonly TimerChange[] {
    return this.#timers
  }

  get mail(): readonly Mail[] {
    return this.#mail
  }

  get rows(): ReadonlyMap<string, Row> {
    return this.#rows
  }

  addMessage(message: Outgoing): void {
    const size = sizeOfContent(message)
    const people = message.audience?.length ?? 0
    checkLimit(LIMITS.messages, this.#sent.length + 1)
    checkLimit(LIMITS.typeBytes, Math.max(bytesOf(message.type), bytesOf(message.content_type)))
    checkLimit(LIMITS.messageBytes, size)
    checkLimit(LIMITS.allMessageBytes, this.#messageBytes + size)
    checkLimit(LIMITS.audience, this.#audience + people)
    this.#grow(OVERHEAD_BYTES.message + size + people * OVERHEAD_BYTES.person)
    this.#messageBytes += size
    this.#audience += people
    this.#sent.push(message)
  }

  addTimer(timer: TimerChange): void {
    const size = sizeOfContent(timer)
    if (!timer.name) throw new BotError('a timer needs a name')
    checkLimit(LIMITS.timers, this.#timers.length + 1)
    if (!isCallbackTimer(timer.name)) checkLimit(LIMITS.timerNameBytes, bytesOf(timer.name))
    checkLimit(LIMITS.timerPayloadBytes, size)
    this.#grow(OVERHEAD_BYTES.timer + bytesOf(timer.name) + size)
    this.#timers.push(timer)
  }

  addMail(...mail: Mail[]): void {
    const size = mail.reduce((sum, each) => sum + checkMail(each), 0)
    checkLimit(LIMITS.mail, this.#cancels.length + this.#mail.length + mail.length)
    checkLimit(LIMITS.mailAndRowBytes, this.#mailAndRowBytes + size)
    this.#grow(OVERHEAD_BYTES.mail * mail.length + size)
    this.#mailAndRowBytes += size
    this.#mail.push(...mail)
  }

  setRow(row: Row): void {
    const replaced = this.#rows.get(row.key)
    const valueBytes = sizeOfValue(row)
    const growth = valueBytes + (replaced ? -sizeOfValue(replaced) : OVERHEAD_BYTES.row + bytesOf(row.key))
    checkLimit(LIMITS.keyBytes, bytesOf(row.key))
    checkLimit(LIMITS.rowBytes, valueBytes)
    checkLimit(LIMITS.rows, this.#rows.size + (replaced ? 0 : 1))
    checkLimit(LIMITS.mailAndRowBytes, this.#mailAndRowBytes + growth)
    this.#grow(growth)
    this.#mailAndRowBytes += growth
    this.#rows.set(row.key, row)
  }

  /** The handler changes the state in place, so only the end of the turn can check it. */
  checkState(json: string): void {
    checkLimit(LIMITS.stateBytes, bytesOf(json))
    checkLimit(LIMITS.turnBytes, this.#turnBytes + bytesOf(json))
  }

  #grow(size: number): void {
    checkLimit(LIMITS.turnBytes, this.#turnBytes + size)
    this.#turnBytes += size
  }
}

/** Checks the limits of a single mail, and returns its size. */
export function checkMail(mail: Mail): number {
  const size = sizeOfContent(mail)
  checkLimit(LIMITS.keyBytes, bytesOf(mail.actor))
  checkLimit(LIMITS.typeBytes, bytesOf(mail.type))
  checkLimit(LIMITS.mailBytes, size)
  return bytesOf(mail.actor) + size
}

function sizeOfValue({ value }: Row): number {
  return value === null ? 0 : bytesOf(JSON.stringify(value))
}

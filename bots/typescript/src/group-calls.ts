// The calls of a wait. Those of a large group are sent and cancelled over several turns.
import { sizeOfContent } from './bytes.js'
import { FinalError } from './errors.js'
import type { Member } from './member.js'
import { MEMBER_STEP, WAITS_MAX, addressOf, type Mail } from './protocol.js'

const CALLS_TO_ONE_ACTOR_MAX = 1_000
const PAGE_BYTES = 128 * 1024
/** Each turn of a large group would otherwise write 4 KiB of names to the log. */
const LARGE_GROUP_CALLEES_MAX = 4

export class GroupCalls {
  readonly isLarge: boolean
  readonly #byNumber = new Map<string, Member>()
  readonly #unsent = new Map<Member, Mail>()
  readonly #open = new Map<Member, Mail>()

  /** Gives the calls their numbers, from `firstNumber` on, and their deadlines. */
  constructor(members: Member[], firstNumber: number) {
    this.isLarge = members.length > WAITS_MAX
    const counts = new Map<string, number>()
    for (const [index, member] of members.entries()) {
      const { mail } = member
      if (!mail) continue
      const place = this.isLarge ? countUp(counts, addressOf(mail)) : index
      if (place === CALLS_TO_ONE_ACTOR_MAX)
        throw new FinalError(`a group has more than ${CALLS_TO_ONE_ACTOR_MAX} calls to one actor; split it`)
      mail.call = firstNumber + place * MEMBER_STEP
      mail.deadline_ms = member.due
      this.#byNumber.set(`${mail.call} ${addressOf(mail)}`, member)
      this.#unsent.set(member, mail)
    }
  }

  get hasUnsent(): boolean {
    return this.#unsent.size > 0
  }

  get canCancelInOneTurn(): boolean {
    return this.#open.size <= WAITS_MAX
  }

  get callees(): string[] {
    return firstOf(this.#open.values(), this.isLarge ? LARGE_GROUP_CALLEES_MAX : WAITS_MAX).map(addressOf)
  }

  find(answer: Mail): Member | undefined {
    return this.#byNumber.get(`${answer.call} ${addressOf(answer)}`)
  }

  end(member: Member): void {
    this.#unsent.delete(member)
    this.#open.delete(member)
  }

  /** Returns as many calls as fit one turn. */
  send(): Mail[] {
    const page: Mail[] = []
    let size = 0
    for (const [member, mail] of firstOf(this.#unsent, WAITS_MAX)) {
      if (this.isLarge && size >= PAGE_BYTES) break
      size += sizeOfContent(mail)
      page.push(mail)
      this.#unsent.delete(member)
      this.#open.set(member, mail)
    }
    return page
  }

  /** Returns as many cancellations as fit one turn. */
  cancel(): Mail[] {
    return firstOf(this.#open, WAITS_MAX).map(([member, { bot, actor, call }]) => {
      this.#open.delete(member)
      return { kind: 'cancel', bot, actor, call }
    })
  }
}

/** Returns how often the name was counted before. */
export function countUp(counts: Map<string, number>, name: string): number {
  const before = counts.get(name) ?? 0
  counts.set(name, before + 1)
  return before
}

function firstOf<T>(items: Iterable<T>, count: number): T[] {
  const found: T[] = []
  for (const item of items) if (found.push(item) === count) break
  return found
}

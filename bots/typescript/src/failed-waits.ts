import { BotError, CallFailed } from './errors.js'
import type { Member } from './member.js'

/** A step that follows a failed wait may be a compensation, so its handler must not end unnoticed without it. */
export class FailedWaits {
  #hasFailed = false
  #abandoned?: Member
  /** A finally block can await more steps before such an error ends the handler. */
  readonly #abandonedBy = new WeakMap<CallFailed, Member>()

  /** Passes on the result of a wait that has ended. */
  watch(members: Member[], result: () => unknown): unknown {
    this.#abandoned = undefined
    try {
      return result()
    } catch (error) {
      if (this.#hasFailed) this.#abandoned = members.find((member) => member.isUnfinishedStep)
      if (this.#abandoned && error instanceof CallFailed) this.#abandonedBy.set(error, this.#abandoned)
      this.#hasFailed = true
      throw error
    }
  }

  /** The error with which a handler ends that has not caught this one. */
  escalate(error: unknown): unknown {
    const step = error instanceof CallFailed && (this.#abandonedBy.get(error) ?? this.#abandoned)?.step
    if (!step) return error
    return new BotError(
      `the step "${step.name}" did not finish after an earlier wait had failed, so a compensation may be incomplete; ` +
        'check the service, and then drop this letter, or catch the failure and retry'
    )
  }
}

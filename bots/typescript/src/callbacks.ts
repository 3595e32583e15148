// A callback is a timer whose name holds the hash of a secret token. The node removes it when the token is used.
import { sha256 } from './bytes.js'
import { BotError } from './errors.js'
import type { Execution } from './execution.js'
import { CALLBACK_TIMER } from './protocol.js'

function timerOfCallback(token: string): string {
  return CALLBACK_TIMER + sha256(token).slice(0, 32)
}

/** Returns the token. */
export function createCallback({ now, step, changes }: Execution, type: string, expiresIn: number): string {
  if (!now.actor)
    throw new BotError('only an actor receives callbacks; in a conversation, call an actor that creates one')
  if (typeof type !== 'string' || !/^\P{Cc}+$/u.test(type) || Buffer.byteLength(type) > 128)
    throw new BotError("c.callback takes the type of a signal, as in c.callback('Decide')")
  const { user, seed, number, now_ms } = step.request
  const token = user + sha256(`callback ${seed} ${changes.timers.length}`).slice(0, 32)
  changes.addTimer({
    name: timerOfCallback(token),
    due_ms: Math.max(1, now_ms + expiresIn),
    text: `${number} ${type}`
  })
  return token
}

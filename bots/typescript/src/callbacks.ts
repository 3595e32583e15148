// A callback is a timer whose name holds the hash of a secret token. The node removes it when the token is used.
import { sha256 } from './bytes.js'
import { BotError } from './errors.js'
import type { Execution } from './execution.js'
import { idempotencyKey } from './outside.js'
import { CALLBACK_TIMER, STEP_SENDER } from './protocol.js'
import { findSetting } from './recorded-settings.js'

function timerOfCallback(token: string): string {
  return CALLBACK_TIMER + sha256(token).slice(0, 32)
}

/** It is as stable as the keys of the turn's steps, so a service that skips a repeated step has a valid URL. */
function chooseSecret({ now, step, changes, replayed }: Execution): string {
  const name = `signet:callback/${changes.timers.length}`
  const recorded = step.findRecorded(name)?.answer
  if (recorded) return recorded
  const secret = findSetting(now, 'signet:callbacks')
  // Stored data: turns below feature level 5.
  if (!secret || replayed) return sha256(`callback ${step.request.seed} ${changes.timers.length}`).slice(0, 32)
  const answer = sha256(`callback ${secret} ${idempotencyKey(step.request, STEP_SENDER + name)}`).slice(0, 32)
  step.outside.push({ name, answer })
  return answer
}

/** Returns the token. */
export function createCallback(execution: Execution, type: string, expiresIn: number): string {
  const { now, step, changes } = execution
  if (!now.actor)
    throw new BotError('only an actor receives callbacks; in a conversation, call an actor that creates one')
  if (typeof type !== 'string' || !/^\P{Cc}+$/u.test(type) || Buffer.byteLength(type) > 128)
    throw new BotError("c.callback takes the type of a signal, as in c.callback('Decide')")
  const { user, number, now_ms } = step.request
  const token = user + chooseSecret(execution)
  changes.addTimer({
    name: timerOfCallback(token),
    due_ms: Math.max(1, now_ms + expiresIn),
    text: `${number} ${type}`
  })
  return token
}

import { Bot, type Context, type Handler } from 'signet-bot'
import { World } from 'signet-bot/testing'

/** A bot with one handler, whose actors of the kind "echo" repeat their mail. Alice has sent it "go". */
export function start<State>(handler: Handler<State>) {
  const bot = new Bot<State>('subject', { attempts: 1 }).on('text', handler)
  bot.actorKind('echo').on('text', (c: Context) => c.reply(c.text))
  const world = new World(bot)
  const alice = world.user('alice')
  alice.sends('go')
  return { world, alice }
}

/** The error of the dead letter that the handler causes. */
export async function failureOf<State>(handler: Handler<State>): Promise<string> {
  const [letter] = await start(handler).world.deadLetters()
  return letter?.error ?? 'no failure'
}

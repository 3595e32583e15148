// Greets everybody, remembers how often, and asks the next day how things are.
import { Bot } from 'signet-bot'

export const DAY = 24 * 60 * 60 * 1000

/** What the bot remembers of each user. */
interface Known {
  greetings: number
}

export const bot = new Bot<Known>('greeter', { version: '1' })

bot.on('text', (c) => {
  c.state ??= { greetings: 0 }
  c.state.greetings++
  c.reply(`Hello! This is greeting ${c.state.greetings}.`)
  c.remind('next day', DAY)
})

bot.on('timer:next day', (c) => c.reply('How are you today?'))

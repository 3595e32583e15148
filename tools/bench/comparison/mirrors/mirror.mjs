// Replies with the text of each message. It runs as main.js beside the compiled SDK.
import { Bot } from './dist/src/index.js'

const bot = new Bot('mirror_typescript')
bot.on('text', (c) => c.reply(c.text))

await bot.run()

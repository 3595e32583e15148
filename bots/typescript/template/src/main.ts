// The entry point that a node starts. Tests import bot.ts instead.
import 'signet-bot' // It loads first, so that packages such as uuid take their values from the turn.

process.setSourceMapsEnabled(true) // Errors then name the TypeScript lines of the modules that are loaded afterwards.
const { bot } = await import('./bot.js')

await bot.run()

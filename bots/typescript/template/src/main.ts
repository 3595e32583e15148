// The entry point that a node starts. Tests import bot.ts instead.
import { bot } from './bot.js'

await bot.run()

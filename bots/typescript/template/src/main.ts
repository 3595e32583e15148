// The entry point that a node starts. Tests import bot.ts instead.
process.setSourceMapsEnabled(true) // Errors then name the TypeScript lines of the modules that are loaded afterwards.
const { bot } = await import('./bot.js')

await bot.run()

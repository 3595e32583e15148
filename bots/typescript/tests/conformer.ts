// The bot of the conformance suite. tests/system/bots/conformance/conformer.py describes it.
import { readFile } from 'node:fs/promises'
import { Bot, type Context } from 'signet-bot'
import { runScript, type Notes } from './script.js'

export function makeConformer(release: string): Bot<Notes> {
  const isPartner = release === 'p'
  const bot = new Bot<Notes>(isPartner ? 'partner' : 'conformer', {
    version: release,
    attempts: 2,
    retryFor: 3_600_000
  })
  const run = async (c: Context<Notes>) => runScript(c, release, c.text)
  const runTyped = async (c: Context<Notes>) => runScript(c, release, c.object<Notes>().text)
  const box = bot.actorKind<Notes>('box', { openTo: [isPartner ? 'conformer' : 'partner'], openToClients: ['text'] })
  box.on('text', run).on('timer:', run).on('Notes', runTyped)
  bot.on('text', run)
  // The suite checks that the SDK also stops a query that evades its type.
  for (const kind of [bot, box]) kind.onQuery('run', (c) => run(c as Context<Notes>))
  if (isPartner) return bot
  bot.actorKind<Notes>('brief', { attempts: 1, retryFor: 1_000, pause: false }).on('text', run)
  bot.actorKind<Notes>('door', { openToClients: ['text', 'Unknown'], attempts: 1, pause: true }).on('text', run)
  return bot
    .on('Notes', runTyped)
    .on('signet.file', async (c) => {
      const content = await readFile(await c.file(), 'utf8')
      if (content.startsWith('[[')) await runScript(c, release, content)
      else c.reply(`${c.fileName()}: ${content}`)
    })
    .on('message', (c) => (c.body.toString().startsWith('[[') ? run(c) : c.reply(`other: ${c.message?.type}`)))
    .on('timer:', run)
    .on('sealed', (c) => c.reply('sealed'))
    .on('online', (c) => runScript(c, release, '[["note","+"]]'))
    .on('offline', (c) => runScript(c, release, '[["note","-"]]'))
    .onDeadLetter(async (c) => {
      const failure = c.failure ?? ''
      if (failure.startsWith('[[')) await runScript(c, release, failure)
      c.reply(`sorry: ${failure.slice(0, 3)}`)
    })
}

export const bot = makeConformer('conformer release 1'.slice(-1))

// An order saga. An order reserves its items in parallel, waits for the payment, and releases the items if anything
// fails or the customer cancels. Set the time to pay with: signet bot config shop payment_window_ms=900000
// To run it, use this file as src/bot.ts of a project from `signet new bot shop --language typescript`.
import { Bot, CallFailed, type Context } from 'signet-bot'

type Status = 'reserving' | 'awaiting payment' | 'confirmed' | 'failed'

const USAGE = 'Say: order ID ITEM[,ITEM...], cancel ID, status ID, pay ID, supply ITEM N, or left ITEM.'
const COMMAND = /^((cancel|status|pay|left) [^ ]+|order [^ ]+ [^ ,]+(,[^ ,]+){0,99}|supply [^ ]+ \d{1,9})$/

async function routeCommand(c: Context): Promise<void> {
  c.validate(COMMAND.test(c.text), USAGE)
  const [verb, key = '', argument = ''] = c.text.split(' ')
  if (verb === 'order') c.tell('order', key, argument)
  else if (verb === 'cancel') c.cancel('order', key)
  else if (verb === 'status') c.reply(await c.query('order', key, 'status'))
  else if (verb === 'pay') c.tell('payment', key, 'pay')
  else if (verb === 'supply') c.tell('stock', key, `supply ${argument}`)
  else c.reply(await c.query('stock', key, 'left'))
}

async function placeOrder(c: Context<Status>): Promise<void> {
  const id = c.key
  const items = c.text.split(',')
  c.validate(c.state === undefined, `Order ${id} exists.`)
  let reason = 'It was not paid in time.'
  try {
    c.state = 'reserving'
    const reservations = items.map((item) => c.call('stock', item, `reserve ${id}`))
    await c.timeout(c.all(reservations), 10_000)

    c.state = 'awaiting payment'
    c.reply(`Order ${id} is reserved.`)
    await c.sleep(Number(c.config('payment_window_ms', '900000')))
    if ((await c.call('payment', id, 'check')) === 'paid') {
      c.state = 'confirmed'
      c.reply(`Order ${id} is confirmed.`)
      return
    }
  } catch (error) {
    if (!(error instanceof CallFailed)) throw error
    reason = error.message // An item is sold out, the timeout has passed, or the order was cancelled.
  }
  // A reservation that was not answered may still have been made, so every item is released.
  for (const item of items) c.tell('stock', item, `release ${id}`)
  c.state = 'failed'
  c.reply(`Order ${id} failed: ${reason}`)
}

async function changeStock(c: Context<number>): Promise<void> {
  const [verb, argument = ''] = c.text.split(' ')
  const holds = c.table<number>('holds') // The units that each order holds.
  const count = c.state ?? 0
  if (verb === 'supply') {
    c.state = count + Number(argument)
    return
  }
  const held = (await holds.find(argument)) ?? 0
  if (verb === 'reserve') {
    c.validate(count > 0, `${c.key} is sold out.`)
    c.state = count - 1
    holds.put(argument, held + 1)
  } else {
    c.state = count + held
    holds.erase(argument)
  }
}

function handlePayment(c: Context<boolean>): void {
  if (c.text === 'pay') c.state = true
  else c.reply(c.state ? 'paid' : 'unpaid')
}

export const bot = new Bot('shop').on('text', routeCommand)

bot
  .actorKind<Status>('order')
  .on('text', placeOrder)
  .onQuery('status', (c) => c.reply(c.state ?? 'unknown'))

bot
  .actorKind<number>('stock')
  .on('text', changeStock)
  .onQuery('left', (c) => c.reply(String(c.state ?? 0)))

bot.actorKind<boolean>('payment').on('text', handlePayment)

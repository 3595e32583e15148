// A shop behind HTTP: an actor keeps the stock of each item, and a workflow places each order.
import { Bot, CallFailed } from 'signet-bot'

export const INITIAL_STOCK = 10

interface Order {
  item: string
  count: number
  receipt: string
}

export const bot = new Bot('greeter', { version: '1' })
// Only clients with the name "backend" reach these types and queries. `signet bot run` gives that name to its account.
const stock = bot.actorKind<number>('stock', { openToClients: { count: ['backend'] } })
const order = bot.actorKind<Order>('order', { openToClients: { Place: ['backend'], status: ['backend'] } })

// An actor handles one call at a time, so nothing is sold twice.
stock.on('Change', (c) => {
  c.state = (c.state ?? INITIAL_STOCK) + c.object<number>()
  c.validate(c.state >= 0, 'There are not enough in stock.')
})

stock.onQuery('count', (c) => c.replyObject('Count', { count: c.state ?? INITIAL_STOCK }))

/** Call your payment provider here, with `key` as the idempotency key. Throw CallFailed if it declines. */
function charge(_amount: number, key: string): string {
  return `receipt-${key.slice(0, 8)}`
}

// Each await is durable: after a crash, the workflow continues where it was.
order.on('Place', async (c) => {
  const { item = '1', count = 1 } = c.object<Partial<Order> | null>() ?? {}
  c.validate(typeof item === 'string', 'The item must be a text.')
  c.validate(Number.isInteger(count) && count > 0, 'The count must be a positive whole number.')
  c.validate(c.state === undefined, 'This order exists; use another key.')
  await c.call('stock', item, -count, { type: 'Change' })
  try {
    const receipt = await c.run('charge', (key) => charge(count, key))
    c.state = { item, count, receipt }
  } catch (error) {
    if (!(error instanceof CallFailed)) throw error
    c.tell('stock', item, count, { type: 'Change' })
    c.refuse('The payment was declined.')
  }
  c.replyObject('Order', c.state)
})

order.onQuery('status', (c) => c.replyObject('Status', { paid: c.state !== undefined }))

// Validates a request with zod, and has PostgreSQL compute the answer.
import { createInterface } from 'node:readline'
import pg from 'pg'
import { z } from 'zod'

const Question = z.object({ port: z.number().int(), numbers: z.array(z.number()) })

async function sum({ port, numbers }) {
  const client = new pg.Client({ host: 'localhost', port, user: 'bot', password: 'for a test', database: 'postgres' })
  await client.connect()
  const { rows } = await client.query('select sum(n) from unnest($1::int[]) n', [numbers])
  await client.end()
  return rows[0].sum
}

if (process.argv.includes('--describe')) {
  console.log(JSON.stringify({ name: 'plain', network: true, attempts_max: 1 }))
} else {
  for await (const line of createInterface({ input: process.stdin })) {
    const { id, message } = JSON.parse(line)
    const question = Question.safeParse(JSON.parse(message.text))
    const text = question.success ? await sum(question.data) : question.error.issues[0].code
    console.log(JSON.stringify({ id, send: [{ text }] }))
  }
}

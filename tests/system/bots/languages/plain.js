#!/usr/bin/env node
// A bot without an SDK. It answers with the text in upper case, and "leak" makes it allocate without end.
const readline = require('node:readline')

const leaked = []

function answer(line) {
  const request = JSON.parse(line)
  console.log(`handling ${request.message.text}`)
  while (request.message.text === 'leak') leaked.push(new Array(100000).fill(1.5))
  console.log(JSON.stringify({ id: request.id, send: [{ text: request.message.text.toUpperCase() }] }))
}

if (process.argv.includes('--describe')) console.log(JSON.stringify({ name: 'plain', attempts_max: 1 }))
else readline.createInterface({ input: process.stdin }).on('line', answer)

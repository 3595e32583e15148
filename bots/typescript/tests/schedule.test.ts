import assert from 'node:assert/strict'
import { copyFileSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { test } from 'node:test'
import type { TimerChange } from '../src/protocol.js'
import { BotError } from 'signet-bot'
import { checkSchedule } from '../src/schedule.js'
import { isInstalledZone } from '../src/zone-files.js'

const vectors: {
  schedules: (TimerChange & { now: string })[]
  invalid: TimerChange[]
} = JSON.parse(readFileSync(new URL('../../../../tests/vectors/schedules.json', import.meta.url), 'utf8'))

test('the schedules that a node runs are accepted', () => {
  for (const rule of vectors.schedules) assert.doesNotThrow(() => checkSchedule(rule, Date.parse(rule.now)), rule.name)
})

test('invalid schedules are rejected', () => {
  for (const rule of vectors.invalid) assert.throws(() => checkSchedule(rule, 0), BotError, JSON.stringify(rule))
})

test('a zone without a file is found through its link', (t) => {
  const directory = mkdtempSync(`${tmpdir()}/signet-test-`)
  t.after(() => rmSync(directory, { recursive: true }))
  copyFileSync('/usr/share/zoneinfo/Asia/Kolkata', `${directory}/Current`)
  writeFileSync(`${directory}/tzdata.zi`, 'L Missing Former_Name\nL Current Former\n')
  const found = ['Current', 'Former', 'Former_Name', 'Form'].filter((name) => isInstalledZone(name, directory))
  assert.deepEqual(found, ['Current', 'Former'])
})

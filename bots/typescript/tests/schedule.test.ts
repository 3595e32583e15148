import assert from 'node:assert/strict'
import { copyFileSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { test } from 'node:test'
import type { TimerChange } from '../src/protocol.js'
import { BotError } from 'signet-bot'
import { nextRun } from '../src/schedule.js'
import { isInstalledZone } from '../src/zone-files.js'

const vectors: {
  schedules: (TimerChange & { previous?: string; now: string; runs: string[] })[]
  invalid: TimerChange[]
} = JSON.parse(readFileSync(new URL('../../../../tests/vectors/schedules.json', import.meta.url), 'utf8'))

test('schedules run at the same times as on a node', () => {
  for (const { previous, now, runs, ...rule } of vectors.schedules) {
    let times = [Date.parse(previous ?? now), Date.parse(now)] as const
    for (const run of runs) {
      const next = nextRun(rule, ...times)
      assert.deepEqual([rule.name, new Date(next)], [rule.name, new Date(run)])
      times = [next, next]
    }
  }
})

test('invalid schedules are rejected', () => {
  for (const rule of vectors.invalid) assert.throws(() => nextRun(rule, 0, 0), BotError, JSON.stringify(rule))
})

test('a zone without a file is found through its link', (t) => {
  const directory = mkdtempSync(`${tmpdir()}/signet-test-`)
  t.after(() => rmSync(directory, { recursive: true }))
  copyFileSync('/usr/share/zoneinfo/Asia/Kolkata', `${directory}/Current`)
  writeFileSync(`${directory}/tzdata.zi`, 'L Missing Former_Name\nL Current Former\n')
  const found = ['Current', 'Former', 'Former_Name', 'Form'].filter((name) => isInstalledZone(name, directory))
  assert.deepEqual(found, ['Current', 'Former'])
})

import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { test } from 'node:test'
import type { TimerChange } from '../src/protocol.js'
import { nextRun } from '../src/testing/schedule.js'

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
  for (const rule of vectors.invalid) assert.throws(() => nextRun(rule, 0, 0), RangeError, JSON.stringify(rule))
})

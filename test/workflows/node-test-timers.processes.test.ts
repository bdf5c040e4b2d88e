import { execFileSync } from 'node:child_process'
import { expect, test } from 'vitest'

test("Date and Math.random are untouched until a workflow runs, and node:test's mock timers work before and after a run", () => {
  const printed = execFileSync(process.execPath, [`${import.meta.dirname}/node-test-timers.ts`], { encoding: 'utf8' })
  const all = [true, true, true]
  expect(JSON.parse(printed)).toEqual([all, all, all, 2])
})

import { execFileSync } from 'node:child_process'
import { expect, test } from 'vitest'

test("the globals are untouched until a run starts, and node:test's mock timers work before and after one", () => {
  const printed = execFileSync(process.execPath, [`${import.meta.dirname}/node-test-timers.ts`], { encoding: 'utf8' })
  const all = [true, true, true]
  expect(JSON.parse(printed)).toEqual([all, all, all, 2])
})

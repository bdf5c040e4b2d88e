// A sender that never lets go of its thread, in a program of its own.
import { describe, expect, test } from 'vitest'
import { tightProgram } from './fixtures/program.ts'

describe.each([0, 2])('with %i threads', threads => {
  test.each(['take', 'aside'])('a sender in an endless loop does not exhaust memory (%s)', async how => {
    const { code, stdout, stderr } = await tightProgram('flood', threads, 1_000_000, how)
    expect(stderr).toBe('')
    expect(code).toBe(0)
    const { lost, taken, grown } = JSON.parse(stdout) as { lost: number; taken: number; grown: number }
    expect(lost).toBe(0) // every message was handled, or is a dead letter
    expect(taken).toBeGreaterThan(10_000)
    expect(grown).toBeLessThan(150) // a million messages would take 300 MB
  })
})

// Replays that do not come to their end, or not whole: a thread is lost, an airport fails on another thread, somebody
// presses Ctrl-C. Whatever was done is accounted for.
import { mkdtemp, open, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import {
  ended,
  namedPipe,
  realFlights,
  reduced,
  rowsOf,
  run,
  type Sabotage,
  someFlights,
  start,
} from './fixtures/demo-process.ts'

let folder: string
let some: string
const SOME = 5_000
beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), 'demo-'))
  some = someFlights(folder, SOME)
})
afterAll(() => rm(folder, { recursive: true }))

test('what a lost thread has taken along is accounted for', async () => {
  const rows = rowsOf(some)
  const { code, stdout, stderr } = await run('--json', '--kill-thread', '--threads', '2', '--input', some)
  expect([code, stderr]).toEqual([0, ''])
  interface Said {
    flights: number
    airports: Record<string, { departed: number; landed: number }>
    loss: {
      thread: number
      by: number
      revived: number
      notDeparted: number
      notLanded: number
      accountedFor: boolean
    }
  }
  const { flights, airports, loss } = JSON.parse(stdout) as Said
  expect(loss).toMatchObject({ thread: 2, by: 3, accountedFor: true })
  expect(loss.revived).toBeGreaterThan(0)
  expect(flights + loss.notDeparted + loss.notLanded).toBe(SOME)
  const sum = (figure: 'departed' | 'landed') => Object.values(airports).reduce((all, each) => all + each[figure], 0)
  expect([sum('departed'), sum('landed')]).toEqual([SOME - loss.notDeparted, flights])
  const whole = reduced(rows) as Said['airports']
  for (const [airport, { departed, landed }] of Object.entries(airports)) {
    expect(departed, airport).toBeLessThanOrEqual(whole[airport]!.departed)
    expect(landed, airport).toBeLessThanOrEqual(whole[airport]!.landed)
  }
})

test('what is wrong besides is not explained by a lost thread', async () => {
  const later: Sabotage = ['figures.ts', 'counts.delayTotal += delay', 'counts.delayTotal += delay + 1']
  const { code, stdout, stderr } = await ended(
    start(['--json', '--kill-thread', '--threads', '2', '--input', some], later),
  )
  expect(code).toBe(1)
  expect(JSON.parse(stdout)).toMatchObject({ verified: false, loss: { accountedFor: false } })
  expect(stderr).toMatch(/^demo: The lost thread does not explain:\n {2}\w{3} delayTotal: /)
})

test('an airport that fails on another thread is named', async () => {
  const fog: Sabotage = ['figures.ts', 'counts.landed++', 'if (counts.landed++ === 200) throw new Error("fog")']
  const { code, stdout, stderr } = await ended(start(['--json', '--threads', '2', '--input', some], fog))
  expect([code, stdout]).toEqual([1, ''])
  expect(stderr).toMatch(/^demo: (ORD|DFW) failed at land\nError: fog\n/)
})

test('Ctrl-C gives one JSON object too', async () => {
  const pipe = namedPipe(folder)
  const child = start(['--json', '--input', pipe, '--repeat', '1000000'])
  // A pipe holds 64 kB and the file has far more: once it has been written, flights are on their way.
  const written = writeFile(pipe, await readFile(realFlights)).then(() => child.kill('SIGINT'))
  const [{ code, stdout, stderr }] = await Promise.all([ended(child), written])
  expect([code, stderr]).toEqual([130, ''])
  const said = JSON.parse(stdout) as {
    flights: number
    verified: boolean
    airports: Record<string, { landed: number }>
  }
  expect(said.verified).toBe(false)
  expect(said.flights).toBe(Object.values(said.airports).reduce((sum, { landed }) => sum + landed, 0))
})

test('Ctrl-C before anything was read says nothing', async () => {
  const pipe = namedPipe(folder)
  const child = start(['--input', pipe])
  const way = await open(pipe, 'w') // the demo has opened it too, and waits for the first row
  child.kill('SIGINT')
  const output = ended(child)
  // Node.js cannot cut a read short that waits for a pipe's writer, so it gets something, for as long as it reads.
  const written = (async () => {
    for (;;) await way.write(' ')
  })()
  await expect(written).rejects.toThrow('EPIPE')
  expect(await output).toEqual({ code: 130, stdout: '', stderr: '' })
  await way.close()
})

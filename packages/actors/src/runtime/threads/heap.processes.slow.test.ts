import { execFileSync } from 'node:child_process'
import { totalmem } from 'node:os'
import { describe, expect, test } from 'vitest'

const HEAP = JSON.stringify(new URL('heap.ts', import.meta.url))
const PRINT = `import(${HEAP}).then(({ heapGauge }) => console.log(String(heapGauge?.bytes)))`
const MEMORY_MB = Math.min(totalmem(), process.constrainedMemory() || Infinity) / 2 ** 20
const percentage = (mb: number): string => `--max-old-space-size-percentage=${(100 * (mb + 0.5)) / MEMORY_MB}`
const setLate = (flag: string): string => `process.env.NODE_OPTIONS = '${flag}'`
const inWorker = (limits: object): string =>
  `new (require('node:worker_threads').Worker)(${JSON.stringify(PRINT)}, ${JSON.stringify({ eval: true, resourceLimits: limits })})`

/** Returns the size of the gauge that the program prints, or NaN if it has none. */
function usableMb(program: string, ...flags: string[]): number {
  const options = { encoding: 'utf8', env: { ...process.env, NODE_OPTIONS: '' } } as const
  return Number(execFileSync(process.execPath, [...flags, '--eval', program], options)) / 2 ** 20
}

describe.each([
  ['the main thread', PRINT],
  ['a worker', inWorker({ maxOldGenerationSizeMb: 300 })],
])('the gauge of %s has the size that V8 enforces', (_, program) => {
  test.each([
    [700, ['--max-old-space-size=700']],
    [80, ['--max-old-space-size=80', '--max-semi-space-size=2']],
    [700, [percentage(700), '--max-old-space-size=4096']],
  ])('%d MiB with %j', (mb, flags) => expect(usableMb(program, ...flags)).toBe(mb))
})

test.each(['--max-old-space-size=4096', '--max-old-space-size=104', '--max-semi-space-size=64'])(
  '%s counts for nothing if it is set after the start',
  flag => {
    const worker = inWorker({ maxOldGenerationSizeMb: 200, maxYoungGenerationSizeMb: 24 })
    expect(usableMb(`${setLate(flag)}; ${worker}`)).toBe(200)
  },
)

test('a flag that the program cannot see does not make the gauge too large', () => {
  const mb = usableMb(`process.execArgv.length = 0; ${PRINT}`, '--max-old-space-size=700')
  expect(mb).toSatisfy((size: number) => size > 500 && size <= 700)
})

test('a young generation that is too large for its heap makes the gauge smaller', () =>
  expect(usableMb(PRINT, '--max-old-space-size=160', '--max-semi-space-size=32')).toBe(120))

test('a heap that is larger than its container leaves room for the process', () =>
  expect(usableMb(`process.constrainedMemory = () => 300 * 2 ** 20; ${PRINT}`, '--max-old-space-size=300')).toBe(172))

test('garbage does not make memory short', () => {
  const program = `import(${HEAP}).then(({ heapGauge, isMemoryShort }) => {
    const held = []
    while (heapGauge.use().old < 0.82) held.push(new Array(100_000).fill(0.5))
    held.length = 0
    console.log(isMemoryShort())
  })`
  const flags = ['--max-old-space-size=200', '--max-semi-space-size=2']
  expect(execFileSync(process.execPath, [...flags, '--eval', program], { encoding: 'utf8' })).toBe('false\n')
})

test('the limit that Bun reports does not count', () =>
  expect(usableMb(`process.versions.bun = '1'; ${PRINT}`)).toBeNaN())

import { execFileSync } from 'node:child_process'
import { expect, test } from 'vitest'

const CONTAINER = 'process.constrainedMemory = () => 100 * 2 ** 20'

/** Returns the size of the main thread's gauge in a process that first runs `setUp`, or NaN if it has none. */
function usableMb(setUp: string, ...flags: string[]): number {
  const url = JSON.stringify(new URL('heap.ts', import.meta.url))
  const program = `${setUp}; import(${url}).then(({ heapGauge }) => console.log(String(heapGauge?.bytes)))`
  const options = { encoding: 'utf8', env: { ...process.env, NODE_OPTIONS: '' } } as const
  return Number(execFileSync(process.execPath, [...flags, '--eval', program], options)) / 2 ** 20
}

test('the main thread takes a share of its container by default', () => expect(usableMb(CONTAINER)).toBeCloseTo(45))

test.each(['--max-old-space-size-percentage=75', '--max-heap-size=200'])('%s overrides that share', flag =>
  expect(usableMb(CONTAINER, flag)).toBeGreaterThan(100),
)

test('the limit that Bun reports does not count', () => expect(usableMb("process.versions.bun = '1'")).toBeNaN())

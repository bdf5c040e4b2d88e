// Whatever wakes keys, and whatever hosts them: more of them than a heap holds end no thread.
import { spawnSync } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { describe, expect, onTestFinished, test } from 'vitest'
import { root, run } from '../harness/run.ts'

const TIMEOUT_MS = 300_000
const SMALL_HEAP = [process.execPath, '--max-old-space-size=80', '--max-semi-space-size=2']

interface Flood {
  readonly keys?: number
  readonly kb?: number
  readonly threads?: number
  readonly command?: readonly string[]
  readonly dataDir?: string
  readonly env?: Record<string, string>
}
function newFolder(): string {
  const folder = mkdtempSync(join(tmpdir(), 'troupe-flood-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  return folder
}
async function flood(way: string, options: Flood = {}) {
  const { keys = 1_000, kb = 100, threads = 0, command = SMALL_HEAP, dataDir = newFolder(), env = {} } = options
  const args = [...command.slice(1), 'test/persistent/flood-process.ts', dataDir, way, keys, kb, threads].map(String)
  const { stdout } = await run(command[0]!, args, { cwd: root, timeout: TIMEOUT_MS, env })
  return JSON.parse(stdout) as { visits: number; failures: object; threads: number; peakMb: number }
}
async function expectNoLoss(way: string, options: Flood = {}): ReturnType<typeof flood> {
  const result = await flood(way, options)
  expect([result.visits, result.failures]).toEqual([options.keys ?? 1_000, {}])
  return result
}

describe('stored keys lose nothing', { timeout: 2 * TIMEOUT_MS }, () => {
  const WAYS = [
    'asks at once',
    'tells that ask',
    'stored tells',
    'reminders',
    'transactions',
    'workflows',
    'doors',
    'subscriptions',
  ]
  test.for(WAYS)('to %s', async way => void (await expectNoLoss(way)))
  test('to tells from another thread', () => expectNoLoss('tells', { keys: 20_000, kb: 0, threads: 1 }))
  test('with states of a megabyte', () => expectNoLoss('tells', { keys: 120, kb: 1_000 }))
  test('to an index build', async () => {
    const dataDir = newFolder()
    await expectNoLoss('asks', { dataDir })
    await expectNoLoss('an index build', { dataDir, env: { FLOOD_INDEX: 'yes' } })
  })
})

test.for([
  ['in memory', 1_000, 'mailbox-full, ran: no'],
  ['tells in memory', 1_000, 'waiting'],
  ['available', 30_000, 'mailbox-full, ran: no'],
  ['replicated', 1_000, 'mailbox-full, ran: no'],
] as const)('new keys that could not leave are refused: %s', { timeout: TIMEOUT_MS }, async ([way, keys, why]) => {
  const { visits, failures } = await flood(way, { keys })
  expect(Object.keys(failures)).toEqual([why])
  expect(visits).toBeGreaterThan(keys / 20)
})

test.for([90, 100])(
  'keys of %d kB, which fill only a part of their pages, are refused in time',
  { timeout: TIMEOUT_MS },
  async kb => {
    const command = [process.execPath, '--max-old-space-size=256']
    const { failures } = await flood('tells in memory', { keys: 3_000, kb, threads: 1, command })
    expect(Object.keys(failures)).toEqual(['waiting'])
  },
)

/** Shows one process the files of a cgroup, in a mount namespace of its own. Node.js reads them; no kernel enforces them. */
function inContainer(mb: number, cores: number): string[] {
  const script = `cd /sys/fs; mount -t tmpfs none cgroup; echo 0::/ > cgroup/self; mount --bind cgroup/self /proc/$$/cgroup
    echo ${mb * 2 ** 20} > cgroup/memory.max; echo max > cgroup/memory.high; touch cgroup/cgroup.controllers
    echo ${cores * 100_000} 100000 > cgroup/cpu.max; echo 100 > cgroup/cpu.weight; cd "$OLDPWD"; exec "$0" "$@"`
  return ['unshare', '--mount', '--propagation', 'private', 'sh', '-ec', script, process.execPath]
}
const hasNamespaces = spawnSync('unshare', [...inContainer(512, 1).slice(1), '--version']).status === 0

describe.skipIf(!hasNamespaces)('the defaults', { timeout: TIMEOUT_MS }, () => {
  test('keep a flood within the memory of a container', async () => {
    const { peakMb, threads } = await expectNoLoss('tells', { keys: 3_000, threads: NaN, command: inContainer(512, 8) })
    expect(threads).toBe(1)
    expect(peakMb).toBeLessThan(512)
  })
  test('start one thread for half a core', async () => {
    expect((await flood('asks', { keys: 100, threads: NaN, command: inContainer(4_096, 0.5) })).threads).toBe(1)
  })
})

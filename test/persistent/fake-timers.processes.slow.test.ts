// The built packages work under the fake timers of Vitest and node:test. Those of Jest are a set-up in test/outside.
import { execFile } from 'node:child_process'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { describe, expect, onTestFinished, test, vi } from 'vitest'
import { hasPostgres, PostgresServer } from '../../packages/actors/test/fixtures/postgres-server.ts'

const programs = join(import.meta.dirname, '../outside/programs')
const node = (...args: string[]) => promisify(execFile)(process.execPath, args, { cwd: programs, timeout: 90_000 })

async function urlOf(store: string): Promise<string> {
  if (store === 'SQLite') return ''
  const server = await PostgresServer.start()
  onTestFinished(() => server.close())
  return server.url
}

describe.for(hasPostgres ? ['SQLite', 'PostgreSQL'] : ['SQLite'])('on %s', store => {
  test("Vitest's fake timers stop nothing, even if they are installed before the import", async () => {
    const url = await urlOf(store)
    vi.useFakeTimers()
    onTestFinished(() => void vi.useRealTimers())
    const { useSystem } = (await import(join(programs, 'fake-time.js'))) as {
      useSystem: (options: object) => Promise<void>
    }
    const closed = useSystem({ threads: 0, url, advance: (ms: number) => vi.advanceTimersByTime(ms) })
    await expect(closed).resolves.toBeUndefined()
  })

  test.for([0, 1])('mock.timers stops nothing with %i threads', async threads => {
    expect((await node('node-fake-time.js', `${threads}`, await urlOf(store))).stdout).toBe('closed\n')
  })
})

test.for([0, 1])('mock.timers stops nothing with %i threads if it is enabled before the import', async threads => {
  const program = `
    import { mock } from 'node:test'
    mock.timers.enable()
    const { useSystem } = await import('./fake-time.js')
    await useSystem({ threads: ${threads}, advance: ms => mock.timers.tick(ms) })
    console.log('closed')`
  expect((await node('--input-type=module', '--eval', program)).stdout).toBe('closed\n')
})

test("a system works and closes while performance.now is frozen, as by Sinon's fake timers", async () => {
  const program = `
    performance.now = () => 0
    const { useSystem } = await import('./fake-time.js')
    await useSystem({ threads: 1, advance() {} })
    console.log('closed')`
  expect((await node('--input-type=module', '--eval', program)).stdout).toBe('closed\n')
})

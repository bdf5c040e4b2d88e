// The only replica of a group holds back the log lines of a call until that call is on disk.
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { behavior, createSystem } from '@troupe/actors'
import { replicas, replicated } from '@troupe/paxos'
import { expect, onTestFinished, test } from 'vitest'

const rung = Promise.withResolvers<void>()
const alarm = behavior(import.meta, {
  name: 'alarm',
  state: () => 0,
  handlers: {
    set: ctx => void ctx.after(100, 'ring'),
    ring(ctx) {
      ctx.log.info(`ring ${++ctx.state}`)
      rung.resolve()
    },
    rings: ctx => ctx.state,
  },
})

test('a timer logs once if its replica stops before the disk has answered', async () => {
  const dataDir = mkdtempSync(join(tmpdir(), 'troupe-log-lines-'))
  onTestFinished(() => rmSync(dataDir, { recursive: true, force: true }))
  await using system = await createSystem({ threads: 0, dataDir, node: { name: 'a', cluster: `lines-${process.pid}` } })
  const lines: string[] = []
  system.on('log', ({ text }) => lines.push(text))
  const ref = (await system.spawn(replicated(alarm, { replicas: 1 }))).with({ deadline: 30_000 })
  const [replica] = (await replicas(ref).inspect()).replicas
  await Promise.all([ref.ask.set(), rung.promise.then(() => replica!.ref.stop())])
  expect(await ref.ask.rings()).toBe(1)
  expect(lines.filter(line => line.startsWith('ring'))).toEqual(['ring 1'])
})

// A backup never passes over a replicated group that cannot answer.
import { existsSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { behavior, createSystem, type System } from '@troupe/actors'
import { replicated } from '@troupe/paxos'
import { expect, onTestFinished, test } from 'vitest'

const tally = behavior(import.meta, { name: 'tally', state: () => 0, handlers: { add: ctx => ++ctx.state } })

test('a backup rejects, and leaves nothing, if a group has no majority', { timeout: 120_000 }, async () => {
  const root = mkdtempSync(join(tmpdir(), 'backup-majority-'))
  onTestFinished(() => rmSync(root, { recursive: true }))
  const start = (name: string): Promise<System> =>
    createSystem({
      threads: 0,
      askDeadline: 30_000,
      dataDir: join(root, name),
      node: { name, cluster: `backup-majority-${process.pid}`, join: ['a'], within: 30_000 },
    })
  await using a = await start('a')
  a.on('log', () => {})
  {
    await using _b = await start('b')
    await (await a.spawn(replicated(tally, { replicas: 2, nodes: ['a', 'b'] }))).ask.add()
  }
  await expect(a.backup(join(root, 'monday'))).rejects.toThrow(/tally.*majority/)
  expect(existsSync(join(root, 'monday'))).toBe(false)
})

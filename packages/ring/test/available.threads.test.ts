// available() in one process, on a disk: what was answered is there after a restart; and what is refused.
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { behavior, createSystem, InvalidCall, type System } from '@troupe/actors'
import { available, ownersOf, sharded } from '@troupe/ring'
import { afterEach, expect, test } from 'vitest'
import { post } from './fixtures/posts.ts'

const folder = mkdtempSync(join(tmpdir(), 'troupe-available-'))
afterEach(() => rmSync(folder, { recursive: true, force: true }))

const start = (): Promise<System> =>
  createSystem({
    threads: 1,
    dataDir: folder,
    askDeadline: 60_000,
    node: { name: 'a', cluster: `available-${process.pid}`, within: 60_000 },
  })

test('all that was answered is there after a restart', async () => {
  for (const before of [0, 1, 2]) {
    await using system = await start()
    const posts = await system.spawn(sharded(available(post), { shards: 4 }))
    const one = posts.at('p1')
    expect(await one.ask.read()).toMatchObject({ views: 300 * before })
    // enough for its log to begin anew now and then
    const views = await Promise.all(Array.from({ length: 298 }, () => one.ask.view()))
    expect(Math.max(...views)).toBe(300 * before + 298)
    expect(await one.ask.slowly()).toBe(300 * (before + 1))
    await one.ask.like(`reader ${before}`)
    expect((await one.ask.read()).likedBy.length).toBe(before + 1)
    expect(await ownersOf(posts).inspect()).toEqual([{ node: 'a', shards: 4, behind: 0, silent: 0 }])
  }
})

test('what cannot be is refused, in words', async () => {
  await using system = await createSystem({ threads: 0 })
  await expect(system.spawn(available(post))).rejects.toThrow('set createSystem({ dataDir })')
  const plain = behavior(import.meta, { name: 'plain', state: () => ({ n: 0 }), handlers: { n: ctx => ctx.state.n } })
  await expect(system.spawn(available(plain as unknown as typeof post, { durable: false }))).rejects.toThrow(
    'make its state with mergeable',
  )
  expect(() => available(post, { copies: 0 })).toThrow(InvalidCall)
  expect(() => available(post, { replicas: 3 } as never)).toThrow("there is no option 'replicas'")
  const posts = await system.spawn(sharded(available(post, { durable: false })))
  await expect(system.spawn(sharded(available(post, { durable: false }), { shards: 3 }))).rejects.toThrow(
    'with shards 64',
  )
  await expect(ownersOf(posts).replace('b')).rejects.toThrow("there is no node 'b'")
  await expect(posts.at('p1').ask.like({} as never)).resolves.toBe(true)
})

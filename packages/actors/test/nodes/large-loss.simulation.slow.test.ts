// The loss of a node causes work for each name, watch and ask. A thread does it in batches, so that it is not blocked.
import { type AnyRef, behavior, NameTaken, node, NodeLost } from '@troupe/actors'
import { simulateNodes } from '@troupe/actors/testing'
import { afterEach, expect, test, vi } from 'vitest'
import { RegistryClient } from '../../src/core/cluster/registry-client.ts'
import { ActorCalls } from '../../src/core/thread/actor-calls.ts'

const watcher = behavior(import.meta, {
  name: 'watcher',
  state: () => 0,
  handlers: {
    follow(ctx, refs: AnyRef[]) {
      for (const ref of refs) ctx.watch(ref, 'ended')
    },
    ended: ctx => void ctx.state++,
    count: ctx => ctx.state,
    hang: ctx => ctx.later(),
  },
})
const NAMES = Array.from({ length: 1_200 }, (_, n) => `name ${n}`)

afterEach(() => void vi.restoreAllMocks())

test('names reach a new registry in batches, and none is free meanwhile', () =>
  simulateNodes(
    1,
    async cluster => {
      const [b, c] = [cluster.system('b'), cluster.system('c')]
      await Promise.all(NAMES.map(name => c.spawn(watcher, undefined, { name })))
      const call = Reflect.get(RegistryClient.prototype, 'call')
      let [open, maxOpen] = [0, 0]
      vi.spyOn(RegistryClient.prototype, 'call').mockImplementation(function (this: RegistryClient, request) {
        maxOpen = Math.max(maxOpen, ++open)
        return call.call(this, request).finally(() => open--)
      })
      cluster.kill('a')
      await expect(b.spawn(watcher, undefined, { name: NAMES.at(-1)! })).rejects.toThrow(NameTaken)
      expect(maxOpen).toBeLessThan(NAMES.length / 2)
      expect(await Promise.all(NAMES.map(name => b.lookup(watcher, name)))).not.toContain(undefined)
    },
    { threads: 0 },
  ))

test('watches are not renewed for each thread of a lost node, and each is notified once', () =>
  simulateNodes(
    1,
    async cluster => {
      const b = cluster.system('b')
      const ref = await b.spawn(watcher)
      await ref.ask.follow(await Promise.all(NAMES.map(() => b.spawn(watcher, undefined, { on: node('a') }))))
      const renewals = vi.spyOn(ActorCalls.prototype, 'watch')
      cluster.kill('a')
      await b.sleep(10_000)
      expect(await ref.ask.count()).toBe(NAMES.length)
      expect(renewals.mock.calls.length).toBeLessThan(2 * NAMES.length)
    },
    { nodes: 2, threads: 3 },
  ))

test('the names of a lost node are freed in batches, and all asks to it fail', () =>
  simulateNodes(
    1,
    async cluster => {
      const a = cluster.system('a')
      const refs = await Promise.all(NAMES.map(name => a.spawn(watcher, undefined, { name, on: node('c') })))
      const errors = Promise.all(
        refs.map(ref =>
          ref
            .with({ deadline: Infinity })
            .ask.hang()
            .catch((error: unknown) => error),
        ),
      )
      await a.sleep(1_000)
      const probes = vi.spyOn(ActorCalls.prototype, 'named').mock.calls
      cluster.kill('c')
      while (probes.length === 0) await a.sleep(1)
      expect(probes.length).toBeLessThan(NAMES.length / 2)
      await a.spawn(watcher, undefined, { name: NAMES.at(-1)! })
      expect((await errors).filter(error => error instanceof NodeLost)).toHaveLength(NAMES.length)
      await a.sleep(1_000)
      expect(probes).toHaveLength(NAMES.length)
    },
    { threads: 0 },
  ))

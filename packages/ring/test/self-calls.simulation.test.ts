// Code that keeps a key's `ctx.self` beyond its turn, as the callback of a library does.
import { behavior, type Ref } from '@troupe/actors'
import { simulate } from '@troupe/actors/testing'
import { available, sharded } from '@troupe/ring'
import { counter, mergeable } from '@troupe/ring/mergeable'
import { describe, expect, test } from 'vitest'

/** All simulated threads share these. */
let kept: Ref<{ step(): void }>
let events: string[]

const parts = {
  started: () => void events.push('started'),
  stopping: () => void events.push('stopping'),
  handlers: {
    keep: (ctx: { self: unknown }) => void (kept = ctx.self as typeof kept),
    step: () => void events.push('step'),
  },
}
const job = behavior(import.meta, { name: 'job', state: () => ({}), ...parts })
const keptJob = behavior(import.meta, { name: 'kept job', state: () => ({}), checkpoint: 'turn', ...parts })
const copiedJob = behavior(import.meta, { name: 'copied job', state: () => mergeable({ n: counter() }), ...parts })

describe.each([
  ['plain', job],
  ['passivated', keptJob],
  ['available', available(copiedJob, { durable: false }) as unknown as typeof job],
])('a %s key', (_, kind) => {
  test('stays awake for messages through `ctx.self`, and gets them after its idle end', async () => {
    await simulate(1, async system => {
      events = []
      const jobs = await system.spawn(sharded(kind, { idle: 1_000, shards: 2 }))
      await jobs.at('a').ask.keep()
      for (let n = 0; n < 10; n++) {
        await system.sleep(700)
        kept.tell.step()
      }
      await system.sleep(5_000)
      expect(events.splice(0)).toEqual(['started', ...Array.from({ length: 10 }, () => 'step'), 'stopping'])
      kept.tell.step()
      await kept.ask.step()
      expect(events).toEqual(['started', 'step', 'step'])
    })
  })
})

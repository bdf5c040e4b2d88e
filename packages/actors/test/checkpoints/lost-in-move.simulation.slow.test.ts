// One of the two threads of a move is lost, at each message of that move. Exactly one copy goes on, with its state.
import { describe, expect, test } from 'vitest'
import { Checkpoints } from '../../src/core/failover/checkpoints.ts'
import { ARRIVED, COMMIT, CONFIRMED, MOVED, OFFER, READY } from '../../src/core/frames/move-frame.ts'
import { Outbound } from '../../src/core/messaging/outbound.ts'
import { type HandoffFrame, Handoffs } from '../../src/core/moving/moves.ts'
import { behavior, node, thread } from '../../src/index.ts'
import { simulate, simulateNodes } from '../../src/testing/index.ts'
import { breaks } from '../fixtures/breaking.ts'

const SEEDS = Number(process.env['SEEDS'] ?? 2)

/** The state object of each copy that is running. */
const ticking = new Set<object>()
const account = behavior(import.meta, {
  name: 'account',
  checkpoint: 'turn',
  state: () => ({ count: 0 }),
  started: (ctx, why) => void (why === 'spawned' && ctx.every(500, 'tick')),
  handlers: { add: ctx => ++ctx.state.count, tick: ctx => void ticking.add(ctx.state) },
})

/** Calls `lose` once, when a thread has handled the message `op`. */
function afterReceiving(op: number, lose: () => void): void {
  let count = 0
  breaks(Handoffs.prototype, 'receive', old => {
    return function (this: Handoffs, message: HandoffFrame) {
      old.call(this, message)
      if (message.op === op && count++ === 0) queueMicrotask(lose)
    }
  })
}
/** Calls `lose` once, in place of sending the message `op`. */
function insteadOfSending(op: number, lose: () => void): void {
  let count = 0
  breaks(Outbound.prototype, 'handoff', old => {
    return function (this: Outbound, ...args: Parameters<typeof old>) {
      if (args[2] === op && count++ === 0) queueMicrotask(lose)
      else old.apply(this, args)
    }
  })
}

const OPS = { OFFER, READY, COMMIT, ARRIVED, CONFIRMED }
const cases = [
  ...(['OFFER', 'READY', 'COMMIT', 'ARRIVED', 'CONFIRMED'] as const).flatMap(op =>
    (['source', 'target'] as const).map(victim => ({ victim, when: 'after', op })),
  ),
  { victim: 'source', when: 'before', op: 'COMMIT' },
  { victim: 'target', when: 'before', op: 'ARRIVED' },
  { victim: 'source', when: 'before', op: 'CONFIRMED' },
] as const

describe.for(['a', 'b', 'c'])('an actor that was spawned on %s moves from a to b', origin => {
  test.for(cases)('the $victim is lost $when $op', async ({ victim, when, op }) => {
    for (let seed = 1; seed <= SEEDS; seed++) {
      await simulateNodes(seed, async cluster => {
        const c = cluster.system('c')
        const ref = await c.spawn(account, undefined, { on: node(origin), name: 'ann' })
        await ref.move(node('a'))
        await ref.ask.add()
        await c.sleep(200)
        let isLost = false
        ;(when === 'after' ? afterReceiving : insteadOfSending)(OPS[op], () => {
          cluster.system(victim === 'source' ? 'a' : 'b').loseThread(1)
          isLost = true
        })
        ref.move(node('b')).catch(() => {})
        await c.sleep(1_000)
        ticking.clear()
        await c.sleep(600)
        expect({ isLost, copies: ticking.size }).toEqual({ isLost: true, copies: 1 })
        expect(await ref.ask.add()).toBe(2)
        for (const name of cluster.names) expect((await cluster.system(name).lookup(account, 'ann'))?.id).toBe(ref.id)
        await ref.move(node('c'))
        expect(await ref.ask.add()).toBe(3)
      })
    }
  })
})

test('a thread of the same node is lost while it writes the first checkpoint', () =>
  simulate(
    1,
    async sim => {
      const ref = await sim.spawn(account, undefined, { on: thread(1) })
      await ref.ask.add()
      let count = 0
      breaks(Checkpoints.prototype, 'arrived', old => {
        return function (this: Checkpoints, ...args: Parameters<typeof old>) {
          if (count++ > 0) return old.apply(this, args)
          insteadOfSending(MOVED, () => sim.loseThread(2))
        }
      })
      await expect(ref.move(thread(2))).rejects.toMatchObject({ why: 'gone' })
      await sim.sleep(1_000)
      expect(await ref.ask.add()).toBe(2)
    },
    { threads: 2 },
  ))

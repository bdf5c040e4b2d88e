// What an actor tells itself is in its mailbox before anybody can react to that turn, also just after a move.
import { behavior, node, type Ref, thread } from '@troupe/actors'
import { simulateNodes } from '@troupe/actors/testing'
import { expect, test } from 'vitest'

const defineDiary = (name: string, options: { checkpoint?: 'turn' }) =>
  behavior(import.meta, {
    name,
    ...options,
    state: () => ({ notes: [] as string[] }),
    handlers: {
      begin(ctx, n: number) {
        ctx.self.tell.note(`first ${n}`)
        ctx.self.tell.note(`second ${n}`)
      },
      note: (ctx, text: string) => void ctx.state.notes.push(text),
      notes: ctx => ctx.state.notes,
    },
  })
const diary = defineDiary('diary', {})
const savedDiary = defineDiary('saved diary', { checkpoint: 'turn' })
/** Its messages to the diary are still in transit when the diary arrives on its thread. */
const neighbour = behavior(import.meta, {
  name: 'neighbour',
  state: (to: Ref<typeof diary>) => ({ to }),
  started: ctx => void ctx.every(1, 'disturb'),
  handlers: { disturb: ctx => ctx.state.to.tell.notes() },
})
const ROUNDS = Array.from({ length: 12 }, (_, n) => n)
const PLACES = [thread(2), thread(0), node('b'), thread(1), thread(0)]

test.for([1, 2, 3, 4, 5, 6, 7, 8])('a caller does not overtake what an actor has told itself, seed %i', seed =>
  simulateNodes(
    seed,
    async cluster => {
      const ref = await cluster.system('a').spawn(seed % 2 === 0 ? diary : savedDiary, undefined, { on: thread(1) })
      for (const on of PLACES.slice(0, 4)) await cluster.system('a').spawn(neighbour, ref, { on })
      const moves = Promise.all(PLACES.map(place => ref.move(place)))
      for (const n of ROUNDS) {
        await ref.ask.begin(n)
        ref.tell.note(`caller ${n}`)
      }
      await moves
      const expected = ROUNDS.flatMap(n => ['first', 'second', 'caller'].map(who => `${who} ${n}`))
      expect(await ref.ask.notes()).toEqual(expected)
    },
    { nodes: 2, threads: 2 },
  ),
)

// A replicated actor sends its tells in batches to the hosts that declare `tellBatches`, whatever their names.
import { behavior, type Ref } from '@troupe/actors'
import { declareTraits, hosted, keyed, type NumberedTell, TELL_BATCH } from '@troupe/actors/hosting'
import { simulate } from '@troupe/actors/testing'
import { replicated } from '@troupe/paxos'
import { expect, test } from 'vitest'

const note = behavior(import.meta, { name: 'note', state: () => 0, handlers: { write(_ctx, _line: string) {} } })
const author = behavior(import.meta, {
  name: 'author',
  state: () => 0,
  handlers: { dictate: (_ctx, to: Ref<typeof note>, lines: string[]) => lines.forEach(line => to.tell.write(line)) },
})

const received: unknown[] = []
const proxyNamed = (name: string) =>
  behavior(import.meta, {
    name,
    state: (_group: string) => 0,
    handlers: {
      route() {},
      stopKey() {},
      routeOnce(_ctx, _key: string, _from: string, _number: number, method: string, first: unknown) {
        received.push(method === TELL_BATCH ? (first as NumberedTell[]).flatMap(([, , args]) => args) : first)
      },
    },
  })
const [single, batching] = [proxyNamed('proxy of single tells'), proxyNamed('proxy of batches')]
declareTraits(batching, { tellBatches: true })

test.for([
  { proxy: single, expected: ['a', 'b'] },
  { proxy: batching, expected: [['a', 'b']] },
])('the $proxy.name gets $expected', ({ proxy, expected }) =>
  simulate(1, async sim => {
    received.length = 0
    const notes = await sim.spawn(hosted(async system => keyed(system, note, proxy, 'notes')))
    const ref = await sim.spawn(replicated(author, { replicas: 1, durable: false }))
    await ref.ask.dictate(notes.at('monday'), ['a', 'b'])
    await sim.sleep(1_000)
    expect(received).toEqual(expected)
  }),
)

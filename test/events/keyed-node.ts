// A node on which a replicated reader tells each event to the actor of its key. It may be killed at any moment.
import { behavior, createSystem, event, type Keyed } from '@troupe/actors'
import { jetstream, nats, reader } from '@troupe/actors/nats'
import { replicated } from '@troupe/paxos'
import { sharded } from '@troupe/ring'

/** What the node is told. */
export interface KeyedNode {
  readonly servers: string
  readonly dataDir: string
}
/** What the actors of the keys have heard: how many numbers each, and those that were not the next one. */
export type Heard = Readonly<Record<string, { readonly heard: number; readonly wrong: readonly number[] }>>

interface Numbered {
  readonly key: string
  readonly number: number
}
const KEYS = ['red', 'green', 'blue']
const numbered = event<Numbered>('numbered', { durable: jetstream })

export const teller = behavior(import.meta, {
  name: 'teller',
  state: () => ({ told: 0 }),
  handlers: {
    tell(ctx): number {
      const number = ++ctx.state.told
      for (const key of KEYS) numbered.emit(ctx, { key, number })
      return number
    },
  },
})
export const listener = behavior(import.meta, {
  name: 'listener',
  state: () => ({ heard: 0, wrong: [] as number[] }),
  handlers: {
    hear({ state }, number: number): void {
      if (number !== ++state.heard) state.wrong.push(number)
    },
    read: ctx => ctx.state,
  },
  options: { read: { readonly: true } },
})
export const clerk = behavior(import.meta, {
  name: 'clerk',
  state: (listeners: Keyed<typeof listener>) => ({ listeners }),
  handlers: { pass: ({ state }, { key, number }: Numbered) => state.listeners.at(key).tell.hear(number) },
})

const alone = { replicas: 1 } as const
const { servers, dataDir } = JSON.parse(process.argv[2]!) as KeyedNode
const node = { name: 'a', cluster: 'keyed', over: nats({ servers }), expect: 1, within: 60_000 }
const system = await createSystem({ threads: 1, dataDir, node })
const listeners = await system.spawn(sharded(replicated(listener, alone), { shards: 4 }))
const [out] = await Promise.all([
  system.spawn(replicated(teller, alone)),
  system.spawn(replicated(reader(clerk, { pass: numbered }), alone), listeners),
])
let isEnough = false
process.on('message', () => (isEnough = true))
let told = 0
for (;;) {
  if (!isEnough) told = await out.with({ deadline: 60_000 }).ask.tell()
  const read = KEYS.map(async key => [key, await listeners.at(key).ask.read()] as const)
  process.send!({ told, heard: Object.fromEntries(await Promise.all(read)) })
  if (isEnough) await new Promise(done => setTimeout(done, 100))
}

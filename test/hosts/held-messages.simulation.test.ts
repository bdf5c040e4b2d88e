// A message can be held for a checkpoint, a commit, replication, its sender's move or a nested deadline. Under each
// combination of these, one sender's messages arrive in the order in which it has sent them.
//
// The first three exclude each other. A replicated actor cannot ask or forward, so it has no nested deadlines.
import { behavior, type Context, node, type Ref } from '@troupe/actors'
import { persistent } from '@troupe/actors/persistent'
import { simulateNodes } from '@troupe/actors/testing'
import { replicated } from '@troupe/paxos'
import { sharded } from '@troupe/ring'
import { expect, test } from 'vitest'

const journal = behavior(import.meta, {
  name: 'journal of held messages',
  state: () => [] as string[],
  handlers: { note: (ctx, text: string) => void ctx.state.push(text), notes: ctx => ctx.state },
})

/** A `short ask` has an earlier deadline than the turn's own ask. A `nested ask` inherits that deadline. */
type Send = 'tell' | 'short ask' | 'nested ask' | 'forward'
const parts = {
  state: () => ({ turns: 0 }),
  handlers: {
    send(ctx: Context<{ turns: number }>, to: Ref<typeof journal>, script: [Send, string][]): void {
      ctx.state.turns++
      for (const [how, text] of script) {
        if (how === 'tell') to.tell.note(text)
        else if (how === 'forward') ctx.forward(to, 'note', text)
        else void to.with({ deadline: how === 'short ask' ? 10_000 : 90_000 }).ask.note(text)
      }
    },
  },
}
const sender = behavior(import.meta, { name: 'sender', ...parts })
const savedSender = behavior(import.meta, { name: 'saved sender', checkpoint: 'turn', ...parts })
const HOSTS = {
  nothing: () => sharded(sender, { shards: 4 }),
  checkpoint: () => sharded(savedSender, { shards: 4 }),
  commit: () => sharded(persistent(sender), { shards: 4 }),
  replication: () => sharded(replicated(sender, { durable: false, replicas: 1 }), { shards: 4 }),
}

const FIRST: Send[] = ['tell', 'short ask', 'nested ask']
const PAIRS = FIRST.flatMap(first => [...FIRST, 'forward' as const].map(second => [first, second]))
const KEYS = ['ann', 'bob', 'cid', 'dot']
const isAsk = ([how]: [Send, string]): number => Number(how.endsWith('ask'))

const cases = (Object.keys(HOSTS) as (keyof typeof HOSTS)[]).flatMap(host => [1, 2].map(seed => ({ host, seed })))
test.for(cases)('held for $host, before and during a move, seed $seed', ({ host, seed }) =>
  simulateNodes(
    seed,
    async cluster => {
      const a = cluster.system('a')
      const opened = cluster.names.map(name => cluster.system(name).spawn(HOSTS[host]()))
      const senders = (await Promise.all(opened))[0]!
      const to = await a.spawn(journal, undefined, { on: node('c') })
      const expected: string[] = []
      const turns: Promise<void>[] = []
      const sendPairs = async (): Promise<void> => {
        for (const pair of PAIRS) {
          for (const key of KEYS) {
            const sends = host === 'replication' ? pair.map(() => 'tell' as const) : pair
            const script = sends.map((how, n): [Send, string] => [how, `${key}: ${how} ${expected.length + n}`])
            // The one exception: a persistent actor's asks overtake the tells of their own turn, which await its commit.
            const arriving = host === 'commit' ? script.toSorted((x, y) => isAsk(y) - isAsk(x)) : script
            expected.push(...arriving.map(([, text]) => text))
            turns.push(senders.at(key).with({ deadline: 60_000 }).ask.send(to, script))
          }
          await a.sleep(5)
        }
      }

      await sendPairs()
      await Promise.all(turns)
      const drained = cluster.system('b').drain()
      for (let round = 0; round < 4; round++) await sendPairs()
      await Promise.all([drained, ...turns])
      await a.sleep(2_000)

      const byKey = (texts: string[]) => Object.groupBy(texts, text => text.slice(0, 3))
      expect(byKey(await to.ask.notes())).toEqual(byKey(expected))
    },
    { nodes: 3, threads: 1 },
  ),
)

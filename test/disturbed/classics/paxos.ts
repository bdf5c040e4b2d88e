// Single-decree Paxos, as in "Paxos Made Simple". The acceptors are persistent actors, and two proposers compete.
import { behavior, type Later, type Ref, type System } from '@troupe/actors'
import { persistent } from '@troupe/actors/persistent'
import { sharded } from '@troupe/ring'

interface Vote {
  ballot: number
  value: string
}

const acceptor = behavior(import.meta, {
  name: 'acceptor',
  state: () => ({ promised: 0, vote: null as Vote | null }),
  handlers: {
    prepare({ state }, ballot: number) {
      if (ballot <= state.promised) return null
      state.promised = ballot
      return { vote: state.vote }
    },
    accept({ state }, vote: Vote) {
      if (vote.ballot < state.promised) return false
      state.promised = vote.ballot
      state.vote = vote
      return true
    },
  },
})
type Acceptors = Ref<typeof acceptor>[]

/** Runs both phases. Returns the chosen value, or null if another ballot came between. */
async function runBallot(acceptors: Acceptors, ballot: number, wish: string): Promise<string | null> {
  const isMajority = (answers: unknown[]): boolean => answers.filter(Boolean).length > acceptors.length / 2
  const promises = await Promise.all(acceptors.map(one => one.ask.prepare(ballot)))
  if (!isMajority(promises)) return null
  const votes = promises.flatMap(promise => promise?.vote ?? [])
  const value = votes.toSorted((a, b) => b.ballot - a.ballot)[0]?.value ?? wish
  return isMajority(await Promise.all(acceptors.map(one => one.ask.accept({ ballot, value })))) ? value : null
}

const proposer = behavior(import.meta, {
  name: 'proposer',
  state: (init: { id: number; acceptors: Acceptors }) => ({ ...init, round: 0 }),
  handlers: {
    propose(ctx, wish: string) {
      const reply = ctx.later<string>()
      ctx.self.tell.attempt(wish, reply)
      return reply
    },
    attempt(ctx, wish: string, reply: Later<string>) {
      const { id, acceptors } = ctx.state
      ctx.pipe(runBallot(acceptors, ++ctx.state.round * 10 + id, wish), 'ended', wish, reply)
    },
    ended(ctx, wish: string, reply: Later<string>, chosen: string | null) {
      if (chosen !== null) reply.resolve(chosen)
      else ctx.after(ctx.random() * 50 * ctx.state.round, 'attempt', wish, reply)
    },
  },
})

export async function paxos(system: System): Promise<{ values: number; wasProposed: boolean }> {
  const group = await system.spawn(sharded(persistent(acceptor), { shards: 3 }))
  const acceptors = ['north', 'east', 'west'].map(name => group.at(name))
  const propose = async (id: number, wish: string): Promise<string> =>
    await (await system.spawn(proposer, { id, acceptors })).with({ deadline: 60_000 }).ask.propose(wish)
  const chosen = [...(await Promise.all([propose(1, 'blue'), propose(2, 'red')])), await propose(3, 'too late')]
  return { values: new Set(chosen).size, wasProposed: ['blue', 'red'].includes(chosen[0]!) }
}

// 120 actors. Each pings a random one, waits for its pong, and does so 20,000 times: 4,800,000 messages.
// Many senders and many receivers at once.
//
// Checked: every pong comes from the actor that was pinged.
import { behavior, type Later, type Ref, type System } from '@troupe/actors'
import { below, check, nextSeed, PATIENT, size } from './program.ts'

const ACTORS = 120
const PINGS = size(20_000, 20)

interface Peer {
  ping(from: number): void
  pong(from: number): void
}
interface State {
  id: number
  seed: number
  peers: Ref<Peer>[]
  awaited: number
  received: number
  right: number
  done?: Later<number> | undefined
}
function pingOne(state: State): void {
  state.awaited = below((state.seed = nextSeed(state.seed)), ACTORS)
  state.peers[state.awaited]!.tell.ping(state.id)
}
const peer = behavior(import.meta, {
  name: 'peer',
  state: (id: number): State => ({ id, seed: id, peers: [], awaited: -1, received: 0, right: 0, done: undefined }),
  handlers: {
    meet(ctx, peers: Ref<Peer>[]) {
      ctx.state.peers = peers
    },
    run(ctx) {
      pingOne(ctx.state)
      return (ctx.state.done = ctx.later<number>())
    },
    ping({ state }, from: number) {
      state.peers[from]!.tell.pong(state.id)
    },
    pong({ state }, from: number) {
      if (from === state.awaited) state.right++
      if (++state.received < PINGS) pingOne(state)
      else state.done!.resolve(state.right)
    },
  },
})

export async function run(system: System): Promise<void> {
  const all = await Promise.all(Array.from({ length: ACTORS }, (_, id) => system.spawn(peer, id)))
  await Promise.all(all.map(one => one.ask.meet(all)))
  for (const right of await Promise.all(all.map(one => one.with(PATIENT).ask.run()))) check('pongs', right, PINGS)
  await Promise.all(all.map(one => one.stop()))
}

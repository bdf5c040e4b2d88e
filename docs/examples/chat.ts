// Chat rooms that show who is present. A room watches its sessions, so it notices each one that ends, for whatever
// reason. Each session sends lines to its client through a channel. If a client reads too slowly, its oldest lines are
// dropped, and nobody else has to wait. When the session ends, it closes the channel, and the client's loop ends. Room
// and session run on different threads. Each is typed by an interface, as they refer to each other.
import { behavior, createSystem, type Ref, type Sender, thread } from '@troupe/actors'
import { setTimeout } from 'node:timers/promises'

export interface Room {
  join(nick: string, who: Ref<Session>): string[]
  say(nick: string, text: string): void
  leave(nick: string): void
}
export interface Session {
  deliver(line: string): void
  end(): void
}

interface RoomState {
  members: Record<string, Ref<Session>>
  history: string[]
}

function announce({ members, history }: RoomState, line: string): void {
  history.push(line)
  for (const member of Object.values(members)) member.tell.deliver(line)
}

export const room = behavior(import.meta, {
  name: 'room',
  state: (): RoomState => ({ members: {}, history: [] }),
  handlers: {
    join(ctx, nick: string, who: Ref<Session>) {
      ctx.state.members[nick] = who
      ctx.watch(who, 'left', nick)
      const past = ctx.state.history.slice(-50)
      announce(ctx.state, `*: ${nick} joined`)
      return past
    },
    left(ctx, nick: string) {
      delete ctx.state.members[nick]
      announce(ctx.state, `*: ${nick} left`)
    },
    say(ctx, nick: string, text: string) {
      announce(ctx.state, `${nick}: ${text}`)
    },
    leave(ctx, nick: string) {
      ctx.state.members[nick]?.tell.end() // after all lines that were sent to it
    },
    present(ctx) {
      return Object.keys(ctx.state.members)
    },
  },
  options: { present: { readonly: true } },
})

export const session = behavior(import.meta, {
  name: 'session',
  state: (me: { nick: string; out: Sender<string> }) => ({ ...me, room: null as Ref<Room> | null }),
  stopping(ctx, why) {
    if (why !== 'moved') ctx.state.out.close() // after a move, the session goes on
  },
  handlers: {
    async enter(ctx, to: Ref<Room>) {
      ctx.state.room = to
      return await to.ask.join(ctx.state.nick, ctx.self)
    },
    post(ctx, text: string) {
      ctx.state.room?.tell.say(ctx.state.nick, text)
    },
    leave(ctx) {
      ctx.state.room?.tell.leave(ctx.state.nick)
    },
    deliver(ctx, line: string) {
      ctx.state.out.trySend(line)
    },
    end(ctx) {
      ctx.stop()
    },
  },
  supervision: { onFault: 'stop' }, // its channel is closed by then, so it cannot go on
})

const system = await createSystem({ threads: 2 })
let dropped = 0
system.on('deadLetter', ({ method, reason, count }) => {
  if (method === 'send' && reason === 'overflow') dropped += count
})
const lobby = await system.spawn(room, undefined, { name: 'lobby', on: thread(1) })

async function arrive(nick: string, capacity: number) {
  const lines = system.channel<string>({ capacity, overflow: 'dropOldest' })
  const who = await system.spawn(session, { nick, out: lines.sender }, { on: thread(2) })
  const past = await who.ask.enter(lobby)
  return { who, lines, past }
}
const ann = await arrive('ann', 100)
async function annReads(count: number) {
  for (let i = 0; i < count; i++) console.log('ann reads', (await ann.lines.receive()).value)
}
ann.who.tell.post('hello')
await annReads(2)

const bob = await arrive('bob', 3) // reads nothing until his session has ended
console.log('bob has missed', bob.past)
bob.who.tell.post('hello ann')
await annReads(2)
for (const text of ['how', 'are', 'you', 'today?']) ann.who.tell.post(text)
await annReads(4)

bob.who.tell.leave()
await annReads(1)
while (!bob.lines.closed) await setTimeout(1)
for await (const line of bob.lines) console.log('bob reads', line)
console.log('present', await lobby.ask.present())
await system.close()
console.log(`${dropped} lines were dropped`)

/* prints
ann reads *: ann joined
ann reads ann: hello
bob has missed [ '*: ann joined', 'ann: hello' ]
ann reads *: bob joined
ann reads bob: hello ann
ann reads ann: how
ann reads ann: are
ann reads ann: you
ann reads ann: today?
ann reads *: bob left
bob reads ann: are
bob reads ann: you
bob reads ann: today?
present [ 'ann' ]
3 lines were dropped
*/

// The hub of Go's chat servers, as a goroutine and as an actor. It drops a client whose channel is full.
import {
  behavior,
  type Channel,
  goroutine,
  type Later,
  type Receiver,
  type Ref,
  select,
  type Sender,
  type System,
} from '@troupe/actors'

interface Reader {
  heard(line: string): void
  closed(): void
}

const readPump = goroutine(import.meta, 'readPump', async (_ctx, inbox: Receiver<string>, reader: Ref<Reader>) => {
  for await (const line of inbox) await reader.ask.heard(line)
  await reader.ask.closed()
})
const client = behavior(import.meta, {
  name: 'client',
  state: () => ({
    inbox: null as Channel<string> | null,
    lines: [] as string[],
    isClosed: false,
    waiting: [] as Later<string[]>[],
  }),
  started(ctx) {
    ctx.state.inbox ??= ctx.channel<string>({ capacity: 16 })
    ctx.go(readPump(ctx.state.inbox.receiver, ctx.self as Ref<Reader>), { localName: 'read', kind: 'job' })
  },
  handlers: {
    inbox: ctx => ctx.state.inbox!.sender,
    heard: (ctx, line: string) => void ctx.state.lines.push(line),
    closed({ state }) {
      state.isClosed = true
      for (const reply of state.waiting.splice(0)) reply.resolve(state.lines)
    },
    transcript(ctx) {
      if (ctx.state.isClosed) return ctx.state.lines
      const reply = ctx.later<string[]>()
      ctx.state.waiting.push(reply)
      return reply
    },
  },
})

/** Returns the clients that have taken the line, and closes the channels of the others. */
function broadcast(clients: Sender<string>[], line: string): Sender<string>[] {
  return clients.filter(inbox => {
    if (inbox.trySend(line)) return true
    inbox.close()
    return false
  })
}

const hub = goroutine(import.meta, 'hub', async (_ctx, joins: Receiver<Sender<string>>, lines: Receiver<string>) => {
  let clients: Sender<string>[] = []
  for (;;) {
    const got = await select({ join: joins.receiving(), line: lines.receiving() })
    if (got.done) break
    if (got.case === 'join') clients.push(got.value)
    else clients = broadcast(clients, got.value)
  }
  for (const inbox of clients) inbox.close()
})
const room = behavior(import.meta, {
  name: 'room',
  state: () => ({ clients: [] as Sender<string>[] }),
  handlers: {
    join: (ctx, inbox: Sender<string>) => void ctx.state.clients.push(inbox),
    say: (ctx, line: string) => void (ctx.state.clients = broadcast(ctx.state.clients, line)),
    close: ctx => ctx.state.clients.forEach(inbox => inbox.close()),
  },
})

interface Hub {
  join(inbox: Sender<string>): Promise<void>
  say(line: string): Promise<void>
  close(): unknown
}

/** Two clients join, one after the other. Returns what each has heard. */
async function chat(system: System, to: Hub): Promise<string[][]> {
  const [ann, bob] = [await system.spawn(client), await system.spawn(client)]
  await to.join(await ann.ask.inbox())
  for (const line of ['one', 'two', 'three']) await to.say(line)
  await to.join(await bob.ask.inbox())
  for (const line of ['four', 'five', 'six']) await to.say(line)
  await to.close()
  return [await ann.ask.transcript(), await bob.ask.transcript()]
}

export async function hubAsGoroutine(system: System): Promise<string[][]> {
  const [joins, lines] = [system.channel<Sender<string>>(), system.channel<string>()]
  system.go(hub(joins, lines))
  return await chat(system, {
    join: inbox => joins.send(inbox),
    say: line => lines.send(line),
    close: () => lines.close(),
  })
}

export async function hubAsActor(system: System): Promise<string[][]> {
  return await chat(system, (await system.spawn(room)).ask)
}

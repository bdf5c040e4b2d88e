// An actor with a channel of its own, and a program that sends to it from another node.
//
// Invariant: the last release loads this file too, so it imports only what that release has.
import {
  after,
  behavior,
  type Channel,
  goroutine,
  node,
  type Produced,
  type Ref,
  select,
  type Sender,
  type System,
} from '@troupe/actors'

const CAPACITY = 4
const WAIT_MS = 300

const codeOf = (error: unknown): string => (error as { code: string }).code

/** Returns for each value whether a try or a short wait has sent it, or the code of the error. */
async function sendAll(to: Sender<number>, values: readonly number[]): Promise<unknown[]> {
  const send = async (value: number): Promise<string> =>
    to.trySend(value) ? 'tried' : (await select({ waited: to.sending(value), full: after(WAIT_MS) })).case
  const outcomes = []
  for (const value of values) outcomes.push(await send(value).catch(codeOf))
  return outcomes
}

export const reader = behavior(import.meta, {
  name: 'mixed.reader',
  state: () => ({ inbox: null as Channel<number> | null }),
  started: ctx => void (ctx.state.inbox ??= ctx.channel<number>({ capacity: CAPACITY })),
  handlers: {
    inbox: ctx => ctx.state.inbox!.sender,
    receiver: ctx => ctx.state.inbox!.receiver,
    offer: (ctx, values: number[]) => sendAll(ctx.state.inbox!, values),
    /** Returns all that the inbox has, or the code of the error. */
    async read(ctx) {
      const values: number[] = []
      try {
        for (;;) {
          const got = await select({ value: ctx.state.inbox!.receiving(), empty: after(WAIT_MS) })
          if (got.case === 'empty' || got.done) return values
          values.push(got.value)
        }
      } catch (error) {
        return codeOf(error)
      }
    },
  },
})

let inbox: Sender<number>
const find = async (system: System) => (await system.lookup(reader, 'reader'))!

export async function makeInbox(system: System): Promise<void> {
  await system.spawn(reader, undefined, { name: 'reader' })
}
export async function moveInbox(system: System, to: string): Promise<void> {
  await (await find(system)).move(node(to))
}
export async function takeInbox(system: System): Promise<void> {
  inbox = await (await find(system)).ask.inbox()
}
export const offer = (values: number[]): Promise<unknown[]> => sendAll(inbox, values)
export const offerByActor = async (system: System, values: number[]): Promise<unknown[]> =>
  await (await find(system)).ask.offer(values)
export const readInbox = async (system: System): Promise<unknown> => await (await find(system)).ask.read()

let values: AsyncIterator<number> | undefined
/** Takes the inbox's next value, in one loop with `prefetch`. */
export async function readAhead(system: System): Promise<unknown> {
  values ??= (await (await find(system)).ask.receiver()).values({ prefetch: 2 })[Symbol.asyncIterator]()
  return (await values.next()).value
}

const count = goroutine(import.meta, 'mixed.count', async (_ctx, out: Sender<number>) => {
  for (let next = 0; ; next++) await out.send(next)
})
interface Canceller {
  cancel(values: Produced<number>, next: Ref<Canceller>[]): string
}
const canceller = behavior(import.meta, {
  name: 'mixed.canceller',
  state: () => ({}),
  handlers: {
    /** Passes the end on, or cancels it on arrival: no status from the home can have come yet. */
    async cancel(_ctx, values: Produced<number>, [next, ...rest]: Ref<Canceller>[]): Promise<string> {
      if (next !== undefined) return await next.ask.cancel(values, rest)
      await values.cancel()
      return await values.receive().then(() => 'goes on', codeOf)
    },
  },
})
/** Sends the receiver of a new producer along the nodes of `route`. Returns what the last one gets after its cancel. */
export async function cancelAlong(system: System, route: readonly string[]): Promise<string> {
  const [first, ...rest] = await Promise.all(route.map(name => system.spawn(canceller, undefined, { on: node(name) })))
  return await first!.ask.cancel(system.produce(count), rest)
}

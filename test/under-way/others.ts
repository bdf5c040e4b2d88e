// What the actor under test works with: slow I/O, a function to run, a resource, goroutines, and other actors.
import { setTimeout } from 'node:timers/promises'
import {
  behavior,
  type Context,
  event,
  goroutine,
  type Later,
  offload,
  type Receiver,
  type Ref,
  resource,
  type Sender,
} from '@troupe/actors'

/** All work begins at 0, and ends by itself at this time. */
export const DUE_MS = 8_000
/** A simulation replaces `sleep` while it runs. */
export const clock = { sleep: (ms: number): Promise<void> => setTimeout(ms) }
export const io = (ms = DUE_MS): Promise<string> => clock.sleep(ms).then(() => 'done')

export type Noting = Ref<{ note(row: string, what: unknown): void }>

/** Records an outcome. It is numbered, so that a repeat shows. */
export function note({ state }: Context<{ seen: Set<string> }>, row: string, what: unknown): void {
  const { why, value } = Object(what) as { why?: string; value?: string }
  state.seen.add(`${row}: ${notesOf(state.seen, row).length} ${why ?? value ?? String(what)}`)
}
export const notesOf = (seen: Iterable<string>, row: string): string[] =>
  [...seen].filter(line => line.startsWith(`${row}: `)).sort()

export const news = event<string>('news')
export const compute = offload(import.meta, 'compute', () => io())
export const database = resource('database', {
  open: () => ({ isOpen: true }),
  close: pool => void (pool.isOpen = false),
})

export const sleeper = goroutine(import.meta, 'sleeper', async (ctx, row: string, parent?: Noting) => {
  await ctx.sleep(DUE_MS)
  parent?.tell.note(row, 'done')
  return 'done'
})
export const reader = goroutine(
  import.meta,
  'reader',
  async (_ctx, row: string, from: Receiver<string>, parent: Noting) => {
    for await (const value of from) parent.tell.note(row, value)
  },
)
export const writer = goroutine(import.meta, 'writer', async (ctx, to: Sender<string>) => {
  await to.send('first')
  await ctx.sleep(DUE_MS)
  await to.send('last')
  to.close()
})

/** Plays all other parts: a bystander, an actor that is watched, a persistent ledger, and children. */
export const other = behavior(import.meta, {
  name: 'other',
  state: (caller?: { row: string; parent: Noting }) => ({ seen: new Set<string>(), caller }),
  started(ctx, why) {
    const { caller } = ctx.state
    if (why !== 'moved' && caller !== undefined) ctx.after(DUE_MS, 'call', caller.row, caller.parent)
  },
  handlers: {
    note: (ctx, row: string, what: unknown) => note(ctx, row, what),
    seen: ctx => [...ctx.state.seen],
    slow(ctx, ms: number, given?: Later<string>) {
      const reply = given ?? ctx.later<string>()
      ctx.after(ms, 'answer', reply)
      return reply
    },
    answer: (_ctx, reply: Later<string>) => reply.resolve('done'),
    call: (_ctx, row: string, ref: Noting) => ref.tell.note(row, 'done'),
    callBack: (ctx, row: string, ref?: Noting) => void ctx.after(DUE_MS, 'call', row, ref ?? ctx.sender),
    busy: () => io(),
    emit: ctx => news.emit(ctx, 'done'),
    follow: (ctx, row: string, ref: Noting) => news.follow(ctx, ref, 'note', row),
    watch: (ctx, row: string, ref: Noting) => ctx.watch(ref, 'note', row),
  },
})

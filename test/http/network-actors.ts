// The actors of the search over slow links. Each records what has run, so that the search can compare outcomes.
import { behavior, bytes, chunks, event, goroutine, identity, type Sender, takes } from '@troupe/actors'
import { z } from 'zod'

export const user = identity<string>('user')
export const said = event<number>('said')
const moved = event<number>('moved')

/** A text that shows any lost or torn character, as surrogate pairs fall on all boundaries. */
export const textOf = (chars: number): string => 'abcdefg🎭'.repeat(Math.ceil(chars / 9))

export const room = behavior(import.meta, {
  name: 'network-room',
  state: (boardChars: number) => ({ boardChars, version: 0 }),
  handlers: {
    say(ctx, line: number, moves: number) {
      said.emit(ctx, line)
      for (let move = 0; move < moves; move++) moved.emit(ctx, move)
    },
    find: takes(z.object({ name: z.coerce.string(), tags: z.array(z.string()) }), (_ctx, query) => query),
    tick: ctx => ++ctx.state.version,
    board: ctx => ({ version: ctx.state.version, cells: textOf(ctx.state.boardChars) }),
  },
  options: { board: { readonly: true }, find: { readonly: true } },
})

/** @public Other threads load a goroutine by its export. */
export const count = goroutine(import.meta, 'count', async (_ctx, values: number, out: Sender<string>) => {
  for (let value = 0; value < values; value++) await out.send(`${value} ${textOf(2_000)}`)
})

/** @public Sends half of its numbers, and the others once `hold` is closed. */
export const tick = goroutine(
  import.meta,
  'tick',
  async (_ctx, ticks: number, hold: AsyncIterable<never>, out: Sender<number>) => {
    for (let value = 0; value < ticks; value++) {
      if (value === ticks / 2) for await (const _ of hold);
      await out.send(value)
    }
  },
)

export const desk = behavior(import.meta, {
  name: 'network-desk',
  state: () => ({ ran: [] as string[] }),
  handlers: {
    ticket: takes(z.string(), (ctx, id) => {
      ctx.state.ran.push(id)
      return new TextEncoder().encode(id)
    }),
    echo: takes([z.string(), z.string()], (ctx, id, text) => {
      ctx.state.ran.push(id)
      return text
    }),
    put: takes([bytes(10_000_000), z.string()], (ctx, file, id) => {
      ctx.state.ran.push(id)
      return file.length
    }),
    add: takes([chunks(10_000_000), z.string()], async (ctx, parts, id) => {
      let size = 0
      for await (const part of parts) size += part.length
      ctx.state.ran.push(id)
      return size
    }),
    ran: ctx => ctx.state.ran,
  },
  // a cut ends `add` before it changes anything
  options: { add: { idempotent: true }, ran: { readonly: true } },
})

/** `block` keeps later calls in the mailbox until `release` is closed. */
export const vault = behavior(import.meta, {
  name: 'network-vault',
  state: () => ({ ran: [] as string[], hold: undefined as AsyncIterable<never> | undefined }),
  handlers: {
    async block(_ctx, release: AsyncIterable<never>) {
      for await (const _ of release);
    },
    write: ctx => ctx.state.ran.push(user.of(ctx)),
    note: takes(z.string(), (ctx, text) => void ctx.state.ran.push(text)),
    holdTicks: (ctx, hold: AsyncIterable<never>) => void (ctx.state.hold = hold),
    ticks: takes(z.int(), (ctx, ticks) => ctx.produce(tick, ticks, ctx.state.hold!)),
    secret: () => 'secret',
    values: takes(z.int(), (ctx, values) => ctx.produce(count, values)),
    ran: ctx => ctx.state.ran,
  },
  options: { secret: { readonly: true }, ran: { readonly: true } },
})

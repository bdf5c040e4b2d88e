// A room for members that records who has reached its handlers, and workflows whose steps fail with a secret.
import {
  behavior,
  bytes,
  chunks,
  type Context,
  event,
  goroutine,
  identity,
  refusal,
  type Sender,
  takes,
} from '@troupe/actors'
import { workflow } from '@troupe/actors/persistent'
import { z } from 'zod'

export const user = identity<string>('user')
export const said = event<string>('said')
const NotMember = refusal('forbidden', 'members only')

type Ctx = Context<{ members: string[]; callers: string[] }>
const record = (ctx: Ctx): string => (ctx.state.callers.push(user.of(ctx)), 'secret')

export const write = goroutine(import.meta, 'write', (_ctx, line: string, out: Sender<string>) => out.send(line))
export const count = goroutine(import.meta, 'count', async (ctx, out: Sender<number>) => {
  for (let number = 0; ; number++) await out.send(number).then(() => ctx.sleep(10))
})
export const room = behavior(import.meta, {
  name: 'members-room',
  state: () => ({ members: ['ann'], callers: [] as string[] }),
  handlers: {
    admit(ctx) {
      if (!ctx.state.members.includes(user.of(ctx))) throw NotMember()
    },
    isMember: ctx => ctx.state.members.includes(user.of(ctx)),
    member: ctx => ctx.state.members.find(name => name === user.of(ctx)) ?? null,
    lookUp: ctx => ctx.state.members.find(name => name === user.of(ctx)),
    join: ctx => void ctx.state.members.push(user.of(ctx)),
    remove: (ctx, name: string) => void (ctx.state.members = ctx.state.members.filter(one => one !== name)),
    announce: ctx => said.emit(ctx, 'secret'),
    callers: ctx => ctx.state.callers,
    history: () => 'secret',
    say: ctx => record(ctx),
    find: takes(z.object({ text: z.string() }), () => 'secret'),
    put: takes(bytes(100), ctx => record(ctx)),
    stream: takes(chunks(100), async (ctx, file) => {
      for await (const _ of file);
      return record(ctx)
    }),
    lines: ctx => ctx.produce(write, record(ctx)),
    numbers: ctx => ctx.produce(count),
  },
  options: {
    admit: { readonly: true },
    isMember: { readonly: true },
    member: { readonly: true },
    history: { readonly: true },
    find: { readonly: true },
  },
})

export const approval = workflow(import.meta, {
  name: 'approval',
  signals: { approved: z.boolean() },
  run: async ctx => await ctx.receive('approved'),
})

export const SECRET = 'made-up-key-1234'
const Declined = refusal('declined', 'the card was declined')
function charge(): never {
  throw new Error(`the bank has refused the key ${SECRET}`)
}
export const bank = behavior(import.meta, {
  name: 'bank',
  state: () => ({}),
  handlers: {
    later(ctx) {
      const reply = ctx.later<void>()
      reply.reject(new Error(SECRET))
      return reply
    },
    refuse: takes(z.string(), (_ctx, code) => {
      throw refusal(code, 'our own text')()
    }),
  },
})
const once = { attempts: 1 }
/** Its key says how it goes wrong. */
export const payment = workflow(import.meta, {
  name: 'payment',
  async run(ctx): Promise<void> {
    switch (ctx.key) {
      case 'step':
        return await ctx.step('charge', charge, once)
      case 'child':
        return await ctx.child(payment, undefined, { key: 'step' })
      case 'deferred':
        return await ctx.step('charge', step => step.group(bank).at('a').ask.later())
      case 'retrying':
        return await ctx.step('charge', charge, { backoff: { first: 60_000, longest: 60_000 } })
      case 'stuck':
        return charge()
      default:
        await ctx.step('charge', () => Promise.reject(Declined()))
    }
  },
})

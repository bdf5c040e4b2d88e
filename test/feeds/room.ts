// A room with members, under each host. All that it reveals says which command it follows, and who was banned then.
import { type AnyBehavior, behavior, type Context, event, identity, pool, type Ref, refusal } from '@troupe/actors'
import { door } from '@troupe/actors/http'
import { persistent } from '@troupe/actors/persistent'
import { replicated } from '@troupe/paxos'
import { available, sharded, singleton } from '@troupe/ring'
import { mergeable, register, set } from '@troupe/ring/mergeable'

/** An event or an answer. `n` is the number of the command that has caused it. */
export interface Secret {
  readonly n: number
  readonly banned: readonly string[]
}
interface State {
  readonly level: { value: number }
  readonly banned: Set<string>
}
type Ctx = Context<State>

export const user = identity<string>('user')
export const said = event<Secret>('said')
const Banned = refusal('forbidden')

const secretOf = ({ state }: Ctx, n = state.level.value): Secret => ({ n, banned: [...state.banned].toSorted() })
const readonly = { readonly: true } as const
const definition = {
  state: (): State => ({ level: { value: 0 }, banned: new Set() }),
  handlers: {
    enter(ctx: Ctx): void {
      if (ctx.state.banned.has(user.of(ctx))) throw Banned()
    },
    ban(ctx: Ctx, name: string): void {
      ctx.state.banned.add(name)
      user.dismiss(ctx, who => who === name)
    },
    say: (ctx: Ctx, n: number): void => said.emit(ctx, secretOf(ctx, n)),
    set: (ctx: Ctx, n: number): void => void (ctx.state.level.value = n),
    setAndThrow(ctx: Ctx, n: number): void {
      ctx.state.level.value = n
      throw new Error('on purpose')
    },
    secret: (ctx: Ctx): Secret => secretOf(ctx),
    level: (ctx: Ctx): number => ctx.state.level.value,
    greeting(ctx: Ctx): string {
      try {
        return `${ctx.state.level.value} for ${user.maybe(ctx)}`
      } catch {
        return 'the fallback'
      }
    },
  },
  options: { enter: readonly, secret: readonly, level: readonly, greeting: readonly },
}
export const room = behavior(import.meta, { name: 'room', ...definition })
export type Room = Ref<typeof room>

const variant = (name: string, more: object): AnyBehavior => behavior(import.meta, { name, ...definition, ...more })
const saved = variant('saved room', { checkpoint: 'turn', supervision: { onFault: 'resume' } })
const merging = variant('merging room', { state: () => mergeable({ level: register(0), banned: set<string>() }) })
const keys = { shards: 1, idle: 1_000 }

export const HOSTS = {
  plain: room,
  checkpoint: saved,
  // Members share no state, so only a pool of one is a room.
  pool: pool(room, { size: 1 }),
  singleton: singleton(room),
  sharded: sharded(room, keys),
  persistent: sharded(persistent(room), keys),
  replicated: replicated(room, { durable: false }),
  'sharded replicated': sharded(replicated(room, { durable: false }), keys),
  available: sharded(available(merging as never, { durable: false, copies: 2 }), keys),
  'available everywhere': available(merging as never, { durable: false, copies: 'all' }),
} as Record<string, unknown> as Record<string, AnyBehavior>

export const doorsTo = (ref: Room) => ({
  members: door(ref, { reads: ['secret'], events: { said }, enter: 'enter', allow: user }),
  open: door(ref, { reads: ['level', 'greeting'], allow: () => true }),
})

// Each thread's way to a key whose actor has a host of its own, as in `sharded(replicated(counter))`.
//
//   sender ─▶ shard gateway ─▶ this ─▶ the host's own way from this thread
//                                └─ once: which host? ─▶ the key's shard, which opens it where there is none
//
// Invariants: no message goes by a shard, which may be lost with all that it has under way; the host promises what
// becomes of it. Messages go on in the order in which they have come: until the host is known they wait here, and this
// actor's mailbox bounds them.
import {
  after,
  behavior,
  type Context,
  Expired,
  InvalidCall,
  type Later,
  NodeLost,
  refusal,
  select,
  ThreadLost,
} from '@troupe/actors'
import {
  behaviorNamed,
  closing,
  deadLetter,
  HOST_KEY,
  keyed,
  lasting,
  type NumberedTell,
  patience,
  routesOwnKeys,
  TELL_BATCH,
  tellOnce,
  withKey,
} from '@troupe/actors/hosting'
import { closed } from './closed.ts'
import type { UntypedRef } from './keyed-actor.ts'
import type { Report } from './shard.ts'

/**
 * In place of a method, for the gateway of a key: which host it has; and that a message goes by its shard all the same.
 */
export const [HOST, BY_SHARD] = ['~host', '~by shard'] as const
/** In place of a key, for this: any message; one that may come again, whose first arguments are those of `tellOnce`. */
export const [ANY, ONCE] = ['', 'once'] as const
/** The key's shard is lost, and has no successor yet. */
export const NoShard = refusal('no-shard')
/** ms between two attempts. */
const AGAIN = 20

interface Destination {
  readonly ref: UntypedRef
  /** It is no host, but the key's shard. */
  readonly isShard: boolean
}
interface State {
  readonly group: string
  readonly key: string
  to: Destination | undefined
}
type Ctx = Context<State>

export const hostGateway = behavior(import.meta, {
  name: 'way to the host of a key',
  state: (name: string): State => {
    const [group, key] = JSON.parse(name) as [string, string]
    return { group, key, to: undefined }
  },
  handlers: {
    route(ctx, how: string, method: string, ...args: unknown[]): Later<void> | void | Promise<Later<void> | void> {
      const { to } = ctx.state
      return to === undefined ? first(ctx, how, method, args) : pass(ctx, to, how, method, args)
    },
    stopKey(ctx): never {
      throw new InvalidCall(
        `${ctx.state.group}/${ctx.state.key}: it is replicated, and cannot be stopped through its ref`,
      )
    },
  },
  options: { route: { deadline: Infinity } },
  supervision: { onFault: 'resume' },
})
routesOwnKeys(hostGateway.name, name => (JSON.parse(name) as [string, string])[1])

/** What a group of these is called. */
export const hostGatewayName = (group: string, key: string): string => JSON.stringify([group, key])

async function first(ctx: Ctx, how: string, method: string, args: unknown[]): Promise<Later<void> | void> {
  const { state } = ctx
  const isClosing = closing(ctx)
  try {
    state.to = await found(ctx)
  } catch (error) {
    if (patience(ctx) < Infinity) throw error
    // a throw would report it under this actor's name, not under the key's
    const to = `${state.group}/${state.key}`
    if (isClosing()) return deadLetter(ctx, to, method, 'stopped')
    return deadLetter(ctx, to, method, 'lost', { detail: (error as Error).message, ran: 'no' })
  }
  return pass(ctx, state.to, how, method, args)
}

function pass(
  ctx: Ctx,
  { ref, isShard }: Destination,
  how: string,
  method: string,
  args: unknown[],
): Later<void> | void {
  if (method === HOST_KEY && !isShard) {
    const [hostKey, name, ...own] = args as [string, string, ...unknown[]]
    const host: UntypedRef = withKey(ref, hostKey)
    return ctx.forward(host, name, ...own)
  }
  if (how === ANY) return isShard ? ctx.forward(ref, BY_SHARD, method, ...args) : ctx.forward(ref, method, ...args)
  const [from, number, ...own] = args as [string, number, ...unknown[]]
  const arrived = ctx.later<void>()
  const told = isShard ? tellByShard(ref, from, [number, method, own]) : tellOnce(ref, from, number, method, own)
  // that may take long, so no turn waits for it
  Promise.resolve(told).then(
    () => arrived.resolve(),
    (error: Error) => arrived.reject(error),
  )
  return arrived
}

/** The release of that shard knows no batches. */
function tellByShard(shard: UntypedRef, from: string, tell: NumberedTell): Promise<unknown> {
  const tells = tell[1] === TELL_BATCH ? (tell[2][0] as NumberedTell[]) : [tell]
  return Promise.all(
    tells.map(async ([number, method, args]) => await tellOnce(shard, from, number, BY_SHARD, [method, ...args])),
  )
}

async function found(ctx: Ctx): Promise<Destination> {
  const { group, key } = ctx.state
  const isClosing = closing(ctx)
  const gateway = await behaviorNamed(ctx, 'shard gateway')
  const shard = keyed(ctx, gateway, gateway as never, group).at(key) as unknown as UntypedRef
  for (;;) {
    try {
      // all who come later wait for it, too, so it does not end with the ask that was first; and the opening,
      // which may wait in a queue, would inherit a deadline
      const said = (await lasting(shard).with({ deadline: Infinity }).ask[HOST]!()) as UntypedRef | Report
      // one of an earlier release says how it is, whatever it is asked
      return 'keys' in said ? { ref: shard, isShard: true } : { ref: said, isShard: false }
    } catch (error) {
      if (isClosing()) throw closed(group)
      // the shard is lost, with whatever it was about to open: the next one opens it, or finds it
      if (!(error instanceof NodeLost || error instanceof ThreadLost || error instanceof Expired || NoShard.is(error)))
        throw error
    }
    await select({ later: after(AGAIN) })
  }
}

// The actor of a key on one of its copies: the behavior as its author has written it, where each turn works on the
// state that the copy has.
//
//   message ─▶ turn, on the copy's state ─▶ what it has changed goes to other disks ─▶ reply
//
// Invariants: the state is the copy's own object, so this actor stays on the copy's thread. A reply leaves when what
// the turn has changed is on as many disks as it is to be, and what it has seen on this node's. That holds however the
// reply is given: returned, through `ctx.later()`, or by whom the message was forwarded to. A turn that waits for
// something is one change for each stretch between two waits: others' changes may come in while it waits.
import { after, type Behavior, type Context, InvalidCall, Refusal, refusal, select } from '@troupe/actors'
import { composed, deadLetter, interceptReply, patience, resides, stateOfParent } from '@troupe/actors/hosting'
import type { Copy } from './protocol/copy.ts'
import { Search } from './protocol/search.ts'
import type { UntypedRef } from '../sharding/keyed-actor.ts'
import type { Seen } from '../mergeable/seen.ts'
import { type Envelopes, type HandlerRules, type Invocation, SESSION, STATED } from './envelope.ts'
import { KeyTurn, type ReplyFormat, tooFew, type TurnHost } from './key-turn.ts'
import { isTooLong, seenIn, tokenOf } from './session-token.ts'

/** What these actors need of whoever hosts them, which is their parent. */
export interface CopyHost extends TurnHost {
  readonly envelopes: Envelopes
  /** So many copies are asked what they have before a handler runs. */
  readonly read: number
  shardOf(key: string): number
  /** How many nodes can have a change of this key now. */
  withinReach(key: string): number
}
type Handler = (ctx: Context, ...args: unknown[]) => unknown
interface Parts {
  readonly handlers: Readonly<Record<string, Handler>>
  readonly options?: Readonly<Record<string, HandlerRules>>
  readonly started?: (ctx: Context, why: string) => unknown
  readonly stopping?: (ctx: Context, why: string) => unknown
  readonly mailbox?: object
  readonly supervision?: object
}

/** This side does not have what the session has seen. `lost`: nobody has it any more. */
export const Behind = refusal<{ lost: boolean }>('behind')

/** ms for which a call waits for what others have; and between two looks. */
const [PATIENCE, AGAIN, SOON] = [1_000, 10, 1]
/** How long a call waits for the other owners to have a milestone that its token is about to name. */
const MILESTONE_WAIT_MS = 300

export const copiedActor = composed<undefined, Behavior<[], unknown, Record<string, Handler>>>(
  import.meta,
  'copied',
  inner => {
    const { handlers, options, started, stopping, mailbox, supervision } = inner as unknown as Parts
    const call = (ctx: Context, method: string, args: readonly unknown[], format: ReplyFormat): unknown => {
      const handler = Object.hasOwn(handlers, method) ? handlers[method] : undefined
      if (handler === undefined) throw new InvalidCall(`${ctx.self.id} has no method '${method}'`)
      const run = (): unknown => {
        const host = hostOf(ctx)!
        if (options?.[method]?.readonly !== true) checkReach(ctx, host, method)
        const turn = new KeyTurn(ctx, host, format)
        interceptReply(ctx, turn)
        return turn.run(() => handler(ctx, ...args))
      }
      return hostOf(ctx)!.read > 1 ? upToDate(ctx).then(run) : run()
    }
    const builtIn: Record<string, Handler> = {
      [STATED]: (ctx, method, ...args) =>
        call(ctx, method as string, args, (value, copies, { age }) => ({ value, age, copies })),
      [SESSION]: (ctx, token, method, ...args) =>
        inSession(ctx, token, [method, ...args], format => call(ctx, method as string, args, format)),
    }
    const own = Object.keys(handlers).map((method): [string, Handler] => [
      method,
      (ctx, ...args) => {
        const meant = hostOf(ctx)!.envelopes.unwrap(method, args)
        return meant === undefined ? call(ctx, method, args, plainly) : builtIn[meant[0]]!(ctx, ...meant[1])
      },
    ])
    return {
      state: () => undefined,
      // it has none of its own, wherever it may go
      snapshot: () => undefined,
      restore: () => undefined,
      upgrade: () => undefined,
      started(ctx, why) {
        resides(ctx)
        if (hostOf(ctx) === undefined) return ctx.stop() // its parent makes another one
        if (started !== undefined) return hook(ctx, () => started(ctx, why))
      },
      ...(stopping && {
        stopping(ctx: Context, why: string) {
          if (hostOf(ctx) !== undefined) return hook(ctx, () => stopping(ctx, why))
        },
      }),
      handlers: { ...Object.fromEntries(own), ...builtIn },
      ...(options && { options }),
      ...(mailbox && { mailbox }),
      ...(supervision && { supervision }),
    }
  },
)

function hostOf(ctx: Context): CopyHost | undefined {
  return (stateOfParent(ctx) as { group?: CopyHost } | undefined)?.group
}

const plainly: ReplyFormat = value => value

function checkReach(ctx: Context, host: CopyHost, method: string): void {
  if (host.least === 1) return // this node is always in reach
  const there = host.withinReach(ctx.key ?? '')
  if (there >= host.least) return
  const refused = tooFew(ctx.self.id, there, host.least, 'no')
  if (patience(ctx) === Infinity) deadLetter(ctx, ctx.self.id, method, 'lost', { detail: refused.message, ran: 'no' })
  throw refused
}
/** A hook runs however few nodes can be reached: else the actor could not start for a `readonly` call. */
function hook(ctx: Context, run: () => unknown): void | Promise<void> {
  return new KeyTurn(ctx, hostOf(ctx)!, plainly).run(run) as void | Promise<void>
}

/** `call`: the method and its arguments, which `run` carries out. */
function inSession(
  ctx: Context,
  token: unknown,
  call: readonly unknown[],
  run: (format: ReplyFormat) => unknown,
): unknown {
  const host = hostOf(ctx)!
  const key = ctx.key ?? ''
  const [shard, copy] = [host.shardOf(key), host.copyOf(key)]
  if (isTooLong(token)) throw behind(ctx.self.id, true, 'more than a token can hold: begin a new one')
  const seen = seenIn(token, shard)
  if (!copy.has(seen)) return whenSeen(ctx, copy, seen, host.envelopes.wrap(SESSION, SESSION, [token, ...call]))
  const format: ReplyFormat = (value, _, { sessionEvents }) => ({ value, seen: tokenOf(shard, sessionEvents) })
  return copy.shortenTokens(key) ? milestoneSpread(copy).then(() => run(format)) : run(format)
}
/** The same call again, once this copy has what the session has seen: others have their turns meanwhile. */
function whenSeen(ctx: Context, copy: Copy<object>, seen: Seen, [method, args]: Invocation): unknown {
  const reply = ctx.later<unknown>()
  const again = (ctx.self as unknown as UntypedRef).with({ deadline: patience(ctx), caller: ctx.caller }).ask
  hasSeen(ctx.self.id, copy, seen)
    .then(() => again[method]!(...args))
    .then(
      value => reply.resolve(value),
      (error: Error) => reply.reject(error),
    )
  return reply
}
/** Without the wait, a session could be sent away by a node that has all but the milestone. */
async function milestoneSpread(copy: Copy<object>): Promise<void> {
  for (let waited = 0; !copy.isMilestoneSpread && waited < MILESTONE_WAIT_MS; waited += SOON)
    await select({ later: after(SOON) })
}
/** Not for long: who does not answer may be out of reach, and does not count then. */
async function upToDate(ctx: Context): Promise<void> {
  const host = hostOf(ctx)!
  const copy = host.copyOf(ctx.key ?? '')
  const asked = copy.inquire()
  for (let waited = 0; !copy.isUpTo(asked, host.read) && waited < PATIENCE; waited += SOON)
    await select({ later: after(SOON) })
}
async function hasSeen(id: string, copy: Copy<object>, seen: Seen): Promise<void> {
  const search = new Search(copy, seen)
  for (let waited = 0, found = search.look(); found !== 'here'; waited += AGAIN, found = search.look()) {
    if (found === 'lost') throw behind(id, true, 'on no disk any more: begin a new one')
    if (waited >= PATIENCE) throw behind(id, false, 'on the other side of a split network: try again later')
    await select({ later: after(AGAIN) })
  }
}
function behind(id: string, lost: boolean, what: string): Refusal {
  return new Refusal(Behind.code, { lost }, { message: `${id}: what this session has seen is ${what}`, ran: 'no' })
}

// `persistent(behavior)`: the same behavior, whose turns are transactions. README.md describes the parts.
//
// Invariants:
// - Handlers see their own state and context, without a layer in between.
// - The state never travels with the actor. After a move, a restart or an upgrade, the next activation reads the store.
// - The result is plain data like any wrapped behavior, so each thread and node can rebuild it.
import type { AnyBehavior } from '../api/behavior.ts'
import type { Turn as AnyContext } from '../api/identity.ts'
import { checkInner } from '../api/inner-behavior.ts'
import { copySchemas } from '../api/takes.ts'
import { checkOptions } from '../client/check-options.ts'
import type { CallKey } from '../core/actors/call.ts'
import { DeferredReply } from '../core/actors/deferred-reply.ts'
import type { KeyedRefs } from '../core/actors/keyed-ref.ts'
import { ONCE, WAKE } from '../core/behaviors/built-in.ts'
import {
  type BehaviorValue,
  define,
  type Handler,
  persistence,
  remake,
  remaking,
  source,
  type Wrap,
} from '../core/behaviors/definition.ts'
import type { Context } from '../core/context/context.ts'
import { scopeOwner } from '../core/turns/scope-owner.ts'
import { InvalidCall } from '../core/errors.ts'
import { declareTraits } from '../hosting/declare-traits.ts'
import { receiver, type Sends } from '../hosting/host.ts'
import { checkName, MAX_GROUP_BYTES } from '../store/names.ts'
import { Activation } from './activation.ts'
import { type PersistenceHooks, USER_HOOKS } from './hooks.ts'
import { groupIndex } from './indexes/group-index.ts'
import { indexerOf } from './indexes/indexer.ts'
import { runKeyedCall } from './idempotency/keyed-call.ts'
import { activationOf, keyDataOf } from './key-data.ts'
import { throwIfGroupStoredUnderOldName } from './renamed-groups.ts'
import { followTurns } from './diverted-tells.ts'
import { storeOf } from './store-of.ts'
import { PersistentThread } from './thread.ts'
import { runTurn } from './turn.ts'

const NAME = 'persistent'

/** By a behavior's `state` function, which the copies of a behavior in a simulation share. */
const hooksByState = new WeakMap<BehaviorValue['state'], PersistenceHooks>()
/** Cached, because a thread builds a method table for each behavior value. */
const wrapped = new WeakMap<BehaviorValue, BehaviorValue>()

const wrap: Wrap = inner => {
  let value = wrapped.get(inner)
  if (value === undefined) wrapped.set(inner, (value = Object.freeze(persistentValue(checked(inner)))))
  return value
}
define('wrapper', import.meta, NAME, wrap)
declareTraits(wrap, { label: '' })

/**
 * Makes a behavior whose actors survive any crash: `system.spawn(sharded(persistent(cart)))`. Each turn is a
 * transaction, which is stored before its reply leaves. The system needs a `dataDir` or a `store`. Throws InvalidCall
 * if a handler interleaves. Put wrappers inside, as in `persistent(cached(cart))`: their state is stored too, and they
 * change the group's default name. To remove stored wrappers, raise `version`: `upgrade` gets `{ own, inner }` for
 * each, and returns the innermost state.
 */
export function persistent<B extends AnyBehavior>(behavior: B): B
export function persistent<B extends AnyBehavior>(behavior: B, options?: unknown): B {
  // Check only an object: `behaviors.map(persistent)` passes an array index as the second argument.
  if (typeof options === 'object') checkOptions('persistent (give options to sharded or createSystem)', options!, [])
  return wrap(behavior as unknown as BehaviorValue) as unknown as B
}

/**
 * In a handler of a persistent actor: deletes its state, rows and reminders with this turn, including those that the
 * turn writes. The next message finds a new actor. Throws InvalidCall. The turn's tells are still sent, and idempotency
 * keys remain.
 */
export function forget(ctx: AnyContext): void {
  keyDataOf(ctx, 'forget').forget(ctx)
}

/**
 * In a handler of a persistent actor: returns a number that is greater than that of each earlier owner of its key.
 * Another service can use it to refuse an old owner. It needs 64 bits, and is 0 until the key is first stored.
 */
export function fencingToken(ctx: AnyContext): number {
  return activationOf(ctx, 'fencingToken').ownership.epoch
}

/** Gives a behavior of Troupe's own its hooks. Call it at module level, before `persistent(behavior)` runs an actor. */
export function setPersistenceHooks<State>(behavior: AnyBehavior, hooks: PersistenceHooks<State>): void {
  hooksByState.set((behavior as unknown as BehaviorValue).state, hooks)
}

function checked(inner: BehaviorValue): BehaviorValue {
  const hosted = 'has a host already; pass the behavior itself: sharded(persistent(…))'
  const cancellable = 'a stored turn runs whole, as its caller may repeat the call to learn the outcome'
  checkInner(NAME, inner, { hosted, pool: hosted, persistent: 'is persistent already', cancellable })
  for (const [method, rules] of Object.entries(inner.options ?? {})) {
    if (rules?.interleave !== true) continue
    throw new InvalidCall(
      `persistent(${inner.name}): '${method}' interleaves, so it would see and change a turn that may still be taken back; use readonly, or ctx.pipe`,
    )
  }
  return inner
}

/** Waits until the store is ready for a new group. `mayBeRenamed`: its name derives from its wrappers. */
async function openStore(by: Sends, group: string, mayBeRenamed: boolean): Promise<void> {
  checkName('the name of a persistent group', group, MAX_GROUP_BYTES)
  await storeOf(by).ready()
  const { core, cell } = receiver(by)
  if (cell !== undefined) return
  const thread = PersistentThread.of(core)
  await thread.sharing.admitted
  if (mayBeRenamed) await throwIfGroupStoredUnderOldName(thread, group)
  thread.spawned.add(group)
}

function persistentValue(inner: BehaviorValue): BehaviorValue {
  const { name, version, options, mailbox, supervision, upgrade } = inner
  const handlers: Record<string, Handler> = {}
  for (const [method, handler] of Object.entries(inner.handlers)) {
    const run: Handler = (ctx, ...args) => {
      const activation = activationIn(ctx)
      return activation.visit?.run(ctx as Context, method, args) ?? runTurn(activation, ctx as Context, handler, args)
    }
    // A door tells by the length whether a handler has parameters, for which it needs schemas.
    handlers[method] = copySchemas(handler, Object.defineProperty(run, 'length', { value: handler.length }))
  }
  handlers[ONCE] = (ctx, key, method, ...args) =>
    runKeyedCall(activationIn(ctx), ctx as Context, key as CallKey, method as string, args)
  handlers[WAKE] = wake
  return {
    name: `${NAME}(${name})`,
    version,
    state: noState,
    snapshot: noState,
    restore: noState,
    ...(upgrade && { upgrade: noState }),
    handlers,
    options: { ...options, [WAKE]: { interleave: true } },
    ...(mailbox && { mailbox }),
    // A fault has been taken back, so there is nothing for a restart to repair.
    supervision: { ...supervision, onFault: supervision?.onFault ?? 'resume' },
    started(ctx, why) {
      const cell = (ctx as Context)[scopeOwner]()
      if (cell.extra?.as === undefined)
        throw new InvalidCall(
          `'${name}' is stored by its key: spawn sharded(persistent(…)), or singleton(persistent(…))`,
        )
      const current = cell.extra.transactions as Activation | undefined
      if (current?.isStarting === true) return current.lifecycle.runStarted(ctx as Context)
      if (current?.hasRunawayTurn === true) return cell.requestStop() // its move has failed
      return void new Activation(cell, inner, hooksByState.get(inner.state) ?? USER_HOOKS, why)
    },
    stopping: (ctx, why) => (activationIn(ctx) as Activation | undefined)?.lifecycle.stop(ctx as Context, why),
    [source]: { url: import.meta.url, name: NAME, options: [], inner: inner[source] },
    [remake]: remaking(wrap, inner),
    [persistence]: {
      name,
      usersBehavior: () => (hooksByState.has(inner.state) ? undefined : inner),
      openStore: (by: Sends, group: string, hasDefaultName: boolean) =>
        openStore(by, group, hasDefaultName && !hooksByState.has(inner.state)),
      register(by: Sends, group: KeyedRefs) {
        const { core, cell } = receiver(by)
        if (!hooksByState.has(inner.state)) followTurns(core)
        PersistentThread.of(core).register(group, cell === undefined)
      },
      maintainIndex: (by: Sends, group: string, init: unknown) => groupIndex(by, group).maintain(init),
      indexer: (owner, init) => indexerOf(owner, inner, hooksByState.get(inner.state)?.index, init),
    },
  }
}

const noState = (): undefined => undefined
const activationIn = (ctx: unknown): Activation => (ctx as Context)[scopeOwner]().extra?.transactions as Activation

/** Makes the actor read its stored messages. An ask is answered once it has, which slows the sweeper down. */
function wake(ctx: unknown, sweptAt: unknown): DeferredReply | undefined {
  const { inbox, core } = activationIn(ctx)
  const handle = (ctx as Context).turn!.asker?.handle()
  // The reply has no owner, so that it waits for no commit.
  const reply = handle && new DeferredReply(core, handle.thread, handle.number, undefined)
  inbox.wake(reply && (() => reply.resolve(undefined)), typeof sweptAt === 'number' ? sweptAt : 0)
  return reply
}

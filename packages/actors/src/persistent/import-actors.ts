// `importActors` stores actors that come from another host as keys of a persistent group, without running them.
//
// Invariants:
// - Each actor is one commit, with its reminders. So an interruption leaves no key half imported.
// - That commit only creates its key. So a repeat, or a running owner, loses nothing.
import type { AnyBehavior } from '../api/behavior.ts'
import { checkOptions } from '../client/check-options.ts'
import { KeyedRefs, RoutedRef } from '../core/actors/keyed-ref.ts'
import { quoteKey } from '../core/actors/keys.ts'
import { InvalidCall, messageOf } from '../core/errors.ts'
import { receiver, type Sends } from '../hosting/host.ts'
import { persistentName } from '../hosting/hosted.ts'
import type { StoredActor, StoredTimer } from '../hosting/keys/stored-actor.ts'
import type { Commit, MessageChange } from '../store/contract.ts'
import { checkName, MAX_GROUP_BYTES } from '../store/names.ts'
import { encode, type RefHooks } from '../store/values.ts'
import { NotStored, ranOf } from './errors.ts'
import { reminderChange } from './reminders/reminders.ts'
import { PersistentThread } from './thread.ts'
import { awaited } from '../core/keep-alive.ts'

/** The options of `importActors`. */
export interface ImportOptions {
  /** The name of the persistent group, as given to `sharded` or `singleton`. @default the name of the behavior */
  readonly name?: string
  /**
   * What becomes of refs to replicated groups in states and timers. For the name of each such group, give the name of
   * the persistent group that takes its place, or `null` if it stays replicated.
   * @default such refs are refused
   */
  readonly refs?: Readonly<Record<string, string | null>>
}
/** The result of `importActors`. */
export interface Imported {
  /** How many keys this call has stored. */
  readonly imported: number
  /** How many keys the store had already. They are unchanged. */
  readonly existing: number
}

/** How many actors are stored at once, which bounds the memory of an import. */
const MAX_COMMITS_IN_FLIGHT = 256

/**
 * Stores actors as keys of a persistent group: `await importActors(system, persistent(cart), readReplicated(…))`. Their
 * timers become reminders. A key that is stored already stays as it is, so the call can be repeated. It waits while the
 * store is down. Rejects with InvalidCall or a `not-stored` error, which name the key, and with what `actors` throws.
 */
export async function importActors(
  system: Sends,
  behavior: AnyBehavior,
  actors: AsyncIterable<StoredActor> | Iterable<StoredActor>,
  options: ImportOptions = {},
): Promise<Imported> {
  checkOptions('importActors', options, { name: 'string', refs: 'object' })
  const defaultName = persistentName(behavior)
  if (defaultName === undefined) throw new InvalidCall('importActors: the second argument must be persistent(behavior)')
  const group = checkName('importActors: name', options.name ?? defaultName, MAX_GROUP_BYTES)
  const { core, store, gate, detachedRefs } = PersistentThread.of(receiver(system).core)
  const refs = redirectedRefs(detachedRefs, options.refs ?? {})
  await awaited(core, store.ready())

  const result = { imported: 0, existing: 0 }
  const pending: Commit[] = []
  const flush = async (): Promise<void> => {
    const commits = pending.splice(0)
    const answers = await awaited(core, Promise.all(commits.map(commit => gate.send(commit, Infinity))))
    for (const [at, answer] of answers.entries()) {
      if (answer.kind === 'failed')
        throw new NotStored(`${group}/${commits[at]!.key}` as never, answer.reason, ranOf(answer))
      result[answer.kind === 'committed' ? 'imported' : 'existing']++
    }
  }
  for await (const actor of actors) {
    // The first goes alone, so that the gate learns how long an idle store takes, and leaves room for other threads.
    const size = result.imported + result.existing === 0 ? 1 : MAX_COMMITS_IN_FLIGHT
    if (pending.push(firstCommit(group, behavior, actor, refs)) >= size) await flush()
  }
  await flush()
  return result
}

function firstCommit(group: string, behavior: AnyBehavior, actor: StoredActor, refs: RefHooks): Commit {
  const { key, state, version, timers } = actor
  try {
    checkName('a key', key)
    if (!Number.isInteger(version) || version > behavior.version)
      throw new InvalidCall(`its version is ${String(version)}, and the behavior has version ${behavior.version}`)
    if (timers === undefined) throw new InvalidCall('it lacks a list of timers; add timers: []')
    const messages = timers.map(timer => reminderOf(behavior, timer, refs))
    const commit = { kind: 'commit', group, key, epoch: 0, state: encode(state, refs, 'state'), version } as const
    return messages.length === 0 ? commit : { ...commit, messages }
  } catch (cause) {
    throw new InvalidCall(`importActors: key ${quoteKey(String(key))} of '${group}': ${messageOf(cause)}`, { cause })
  }
}

/** Returns the reminder that takes a timer's place. Its id is the timer's number. */
function reminderOf(
  behavior: AnyBehavior,
  { id, handler, args, at, every }: StoredTimer,
  refs: RefHooks,
): MessageChange {
  if (!Object.hasOwn(behavior.handlers as object, handler))
    throw new InvalidCall(`it has a timer for '${handler}', but the behavior has no such handler`)
  const when = { ...(every === undefined ? { at } : { every }), id: String(id) }
  // A period counts from the time given as now, so begin one period before the timer is due.
  return reminderChange(handler, when, args, at - Math.ceil(every ?? 0), refs)
}

/** Returns hooks that store a ref to a replicated group as one to the persistent group that takes its place. */
function redirectedRefs(hooks: RefHooks, targets: NonNullable<ImportOptions['refs']>): RefHooks {
  const longestFirst = Object.keys(targets).toSorted((a, b) => b.length - a.length)
  const nameOf = (value: object): readonly string[] | undefined => {
    const ref = value instanceof KeyedRefs ? value.at('') : value
    if (!(ref instanceof RoutedRef) || ref.protocol.isPersistent || !ref.remembers) return hooks.nameOf(value)
    const { name } = ref.group
    // The `ctx.self` of a replicated key names the group `GROUP/KEY`.
    const from = longestFirst.find(old => name === old || name.startsWith(`${old}/`))
    if (from === undefined)
      throw new InvalidCall(
        `it holds a ref into the replicated group '${name}': say in the option refs where that leads`,
      )
    const to = targets[from]!
    if (to === null) return hooks.nameOf(value)
    return value instanceof KeyedRefs ? [to] : [to, name === from ? ref.key : name.slice(from.length + 1)]
  }
  return { nameOf, refTo: name => hooks.refTo(name) }
}

// `available(behavior, options)`: an actor, or one for each key, of which every side of a split network has copies that
// go on answering, and that merge when it heals.
//
//   mergeable/   state that merges             available/copy-host.ts    the group's part on each node
//   copies/      the protocol between copies   available/copied-actor.ts  the actor of a key
//
// Invariant: opening a group makes nothing but this node's host. Each node whose program opens it has copies.
/* oxlint-disable typescript/no-explicit-any -- inference needs it */
import {
  type AnyBehavior,
  type AnyRef,
  type HandlersOf,
  InvalidCall,
  type Keyed,
  NameTaken,
  type ProtocolOf,
  type Ref,
  type ReplyOf,
  type StateOf,
} from '@troupe/actors'
import {
  hostedAs,
  type HostOptions,
  keyed,
  namesIn,
  type Opener,
  sites,
  spawnRoot,
  surroundings,
  whenExpelled,
} from '@troupe/actors/hosting'
import type { Owner } from './copy-group.ts'
import { copyHost, OWNERS, REPLACE } from './copy-host.ts'
import { SESSION, STATED } from './envelope.ts'
import { copyWay } from './available-proxy.ts'
import { executor } from './legacy.ts'
import { SessionTokens } from './session-token.ts'
import { type CopySettings, hostOn } from './settings.ts'
import type { AnyField } from '../mergeable/field.ts'
import type { CannotMerge, Mergeable } from '../mergeable/mergeable.ts'

/** The options of `available`. */
export interface AvailableOptions<Names = string> {
  /**
   * The name of the group. `system.spawn` with the same name finds the same group, on all nodes and after a restart of
   * all of them.
   * @default the name of the behavior
   */
  name?: string
  /**
   * How many nodes have each key. `'all'`: every node has all keys, and answers `readonly` calls itself. Use it for
   * what is small and read everywhere.
   * @default 3
   */
  copies?: number | 'all'
  /**
   * How many nodes have a change on disk before you get the reply. Nodes that cannot be reached do not count.
   * @default 2
   */
  write?: number
  /**
   * How many nodes are asked what they have before a handler runs, this one included. Nodes that cannot be reached do
   * not count.
   * @default 1
   */
  read?: number
  /** A side of a split network that has fewer nodes than this refuses changes, with TooFewCopies. @default 1 */
  least?: number
  /**
   * How many bytes a node keeps for others that are gone, as long as it has no place of its own for these keys. Beyond
   * that it takes no more, and changes have fewer copies.
   * @default 1 GiB
   */
  standIn?: number
  /** Whether the nodes keep the copies on disk, or only in memory. @default `true` */
  durable?: boolean
  /** The handler to call, without arguments, when changes of other copies have come. @default none */
  merged?: Names
}

type GivesField<H> = {
  [K in keyof H]: H[K] extends (...args: any[]) => infer R
    ? 0 extends 1 & ReplyOf<R>
      ? never
      : [ReplyOf<R>] extends [never]
        ? never
        : ReplyOf<R> extends AnyField | Mergeable<any>
          ? K
          : never
    : never
}[keyof H]
/** What `available` asks of a behavior: a state made by `mergeable`, and no handler that returns a part of it. */
export type Merges<B> =
  StateOf<B> extends Mergeable<any>
    ? [GivesField<HandlersOf<B>>] extends [never]
      ? unknown
      : CannotMerge<`${GivesField<HandlersOf<B>> & string} answers with a field: answer with its value`>
    : CannotMerge<'make its state with mergeable({ … })'>

interface Spec {
  readonly name: string
  readonly options: Omit<CopySettings, 'group' | 'behavior' | 'init' | 'shards' | 'idle'>
}
/** What `sharded` is to know of such a behavior, which has a way to its keys of its own. */
interface Made extends Spec {
  readonly inner: AnyBehavior
}
const made = new WeakMap<AnyBehavior, Made>()

/**
 * Keeps copies of an actor on several nodes, and each side of a split network goes on with its own: `await
 * system.spawn(available(post))` gives a ref like any other, and `sharded(available(post))` has one actor for each key.
 * When the network has healed, the copies merge. The state must be made by `mergeable`, from `@troupe/ring/mergeable`.
 */
export function available<B extends AnyBehavior>(
  b: B & Merges<B>,
  options: AvailableOptions<keyof HandlersOf<B> & string> = {},
): B {
  const {
    name = b?.name,
    copies = 3,
    write = 2,
    read = 1,
    least = 1,
    standIn,
    durable = true,
    merged,
    ...others
  } = options
  const wrong = (why: string): InvalidCall => new InvalidCall(`available '${name}': ${why}`)
  const [strange] = Object.keys(others)
  if (strange !== undefined)
    throw wrong(`there is no option '${strange}'; there are name, copies, write, read, least, standIn, durable, merged`)
  if (options.name !== undefined && (typeof name !== 'string' || name === ''))
    throw new InvalidCall('available: the name of a group must be a string that is not empty')
  const most = copies === 'all' ? Infinity : copies
  if (!((Number.isInteger(most) && most >= 1) || most === Infinity))
    throw wrong(`copies is a whole number from 1 on, or 'all', not ${String(copies)}`)
  if (!(Number.isInteger(write) && write >= 1)) throw wrong(`write is a whole number from 1 on, not ${String(write)}`)
  if (!(Number.isInteger(read) && read >= 1 && read <= most))
    throw wrong(`read is a whole number from 1 to copies, not ${String(read)}`)
  if (!(Number.isInteger(least) && least >= 1 && least <= most))
    throw wrong(`least is a whole number from 1 to copies, not ${String(least)}`)
  if (standIn !== undefined && !(standIn >= 0))
    throw wrong(`standIn is a number of bytes, 0 or more, not ${String(standIn)}`)
  if (typeof durable !== 'boolean') throw wrong(`durable is true or false, not ${String(durable)}`)
  const spec: Spec = {
    name,
    options: {
      copies: most,
      write: Math.min(write, most),
      ...(read > 1 && { read }),
      ...(standIn !== undefined && { standIn }),
      least,
      isDurable: durable,
      merged,
    },
  }
  const hosted = host(b as B, spec) // refuses what is no behavior
  if (merged !== undefined && !Object.hasOwn(b.handlers as object, merged))
    throw wrong(`merged is the name of a handler, and there is no '${String(merged)}'`)
  made.set(hosted, { ...spec, inner: b })
  return hosted
}
const host = hostedAs<Spec>(
  import.meta,
  'available',
  async (system, inner, spec, init, { name = spec.name, on }: HostOptions) => {
    if (on !== undefined)
      throw new InvalidCall(`available '${name}': leave out on: each node that opens the group has copies`)
    return (await open(system, { ...spec, inner }, { group: name, init, shards: 1, idle: Infinity })).at('')
  },
)

/** Whether `sharded` is to leave a behavior to `openCopies`. */
export function isAvailable(b: AnyBehavior): boolean {
  return made.has(b)
}
/** One actor for each key. `group`: undefined for the name that `available` was given. */
export function openCopies(
  system: Opener,
  b: AnyBehavior,
  { group, ...how }: Pick<CopySettings, 'init' | 'shards' | 'idle'> & { readonly group: string | undefined },
): Promise<Keyed<AnyBehavior>> {
  const spec = made.get(b)!
  return open(system, spec, { ...how, group: group ?? spec.name })
}

/** ms for which a node that the others have declared down waits for its turns to end, and for the others. */
const LEAVING = 5_000

async function open(
  system: Opener,
  { inner, options }: Made,
  how: Pick<CopySettings, 'group' | 'init' | 'shards' | 'idle'>,
): Promise<Keyed<AnyBehavior>> {
  const { group } = how
  if (options.isDurable && surroundings(system).dataDir === undefined)
    throw new InvalidCall(
      `available '${group}': this node has no folder for its data: set createSystem({ dataDir }), or use available(…, { durable: false }) to keep nothing on disk`,
    )
  const settings: CopySettings = { ...options, ...how, behavior: namesIn(inner) }
  const here = await hostHere(system, settings)
  const other = await here.with({ deadline: Infinity }).ask.opened(settings)
  if (other !== undefined) throw new InvalidCall(`available '${group}': a group of this name exists, ${other}`)
  whenExpelled(system, `copies of ${group}`, async again => {
    const estate = await here.with({ deadline: LEAVING }).ask.leave()
    if (estate === undefined) return
    const heir = await (await again()).spawn(executor, { group, ...estate })
    await heir.with({ deadline: LEAVING }).ask.give()
  })
  return keyed(system, inner, copyWay, group)
}
async function hostHere(system: Opener, settings: CopySettings): Promise<Ref<typeof copyHost>> {
  const name = hostOn(sites(system)[0]!.id, settings.group)
  for (;;) {
    const known = await system.lookup(copyHost, name)
    if (known !== undefined) return known
    try {
      return await spawnRoot(system, copyHost, settings, { name, pinned: true })
    } catch (error) {
      if (!(error instanceof NameTaken)) throw error
    }
  }
}

// ── what an answer is worth ──────────────────────────────────────────────────────────────────────────────────────

type Asks = Record<string, (...args: unknown[]) => Promise<unknown>>
/** An object with every method that is asked for. */
function methods(call: (method: string, args: unknown[]) => Promise<unknown>): object {
  return new Proxy(
    {},
    {
      get: (_, method) =>
        typeof method === 'string' && method !== 'then' ? (...args: unknown[]) => call(method, args) : undefined,
    },
  )
}

/** An answer of an available actor, and what it is worth. */
export interface Stated<T> {
  /** The answer itself. */
  readonly value: T
  /** All that any owner of the key had so many ms ago is in it. Infinity: some owner has not been heard yet. */
  readonly age: number
  /** How many nodes have on disk what the call has changed; 0 if it has changed nothing. */
  readonly copies: number
}
/** The methods of an available actor, where each answer says what it is worth: `await stated(ref).read()`. */
export function stated<B>(ref: Ref<B>): {
  readonly [M in keyof ProtocolOf<B>]: ProtocolOf<B>[M] extends (...args: infer A) => infer R
    ? (...args: A) => Promise<Stated<ReplyOf<R>>>
    : never
} {
  const asks = ref.ask as unknown as Asks
  return methods((method, args) => asks[STATED]!(method, ...args)) as never
}

/** The calls of one user, whatever node that one comes in at. */
export interface Session<B> {
  /** The methods of the actor. A call rejects with Behind rather than show less than the session has seen. */
  readonly ask: Ref<B>['ask']
  /** What the session has seen, as a string: pass it to `session` to go on at another node. */
  readonly seen: string
}
/**
 * Makes sure that one user never sees less than before: `const own = session(posts.at('p1'), seen)`. Each answer has
 * all that the user has seen or done there. `own.seen` is for the next request, at whatever node it arrives.
 */
export function session<B>(ref: Ref<B>, seen = ''): Session<B> {
  const asks = ref.ask as unknown as Asks
  const tokens = new SessionTokens(seen)
  const ask = methods(async (method, args) => {
    const { token, answers } = tokens
    const answer = (await asks[SESSION]!(token, method, ...args)) as { readonly value: unknown; readonly seen: string }
    tokens.add(answer.seen, answers)
    return answer.value
  })
  return {
    ask: ask as Ref<B>['ask'],
    get seen() {
      return tokens.token
    },
  }
}

/** For those who run the nodes: who has the copies of a group. */
export interface Owners {
  /** How each node is: how many shards it owns, how many changes it lacks, and for how long it has been silent. */
  inspect(): Promise<readonly Owner[]>
  /**
   * Says that a node will not come back. Others take its place at once, and not after ten minutes. If it does come
   * back, its changes are merged all the same. Rejects with InvalidCall if the node is running.
   */
  replace(node: string): Promise<void>
}
/** Who has the copies of an available actor, or of a group: `await ownersOf(posts).inspect()`. */
export function ownersOf(group: AnyRef | Keyed<AnyBehavior>): Owners {
  const ref = 'at' in group ? group.at('') : group
  const asks = (ref as Ref<unknown>).ask as unknown as Asks
  return {
    inspect: () => asks[OWNERS]!() as Promise<readonly Owner[]>,
    replace: async node => void (await asks[REPLACE]!(node)),
  }
}

// `readReplicated` reads the actors that `replicated(b, { replicas: 1 })` has stored in a data folder, without running
// them, so that they can go to another host. docs/durable/changing-state.md is the guide.
//
// Invariants:
// - An actor is given as its program would find it at its next start, or the read fails. Nothing is skipped in silence.
// - The folder is locked during a read, and only `remove` changes its groups.
import { type AnyBehavior, InvalidCall, type StateOf } from '@troupe/actors'
import {
  type BehaviorNames,
  environmentOf,
  isHosted,
  type Opener,
  type Sealed,
  type StoredActor,
} from '@troupe/actors/hosting'
import { checkOptions, dataPath } from '@troupe/actors/internal'
import { openStoppedStore } from './disk/stopped-store.ts'
import type { Store } from './disk/store.ts'
import { GroupRefused } from './hosting/group-errors.ts'
import { replayStored } from './hosting/storage/offline-replay.ts'
import type { ReplicaSpec } from './hosting/replica-spec.ts'
import { forgetReplica, namesFrom, storedSpecs } from './hosting/storage/stored-values.ts'

/**
 * The actors of one replicated group, or of all keys of a sharded one, in a data folder. Read them with `for await`.
 */
export interface StoredGroup<State = unknown> extends AsyncIterable<StoredActor<State>> {
  /** Deletes these actors from the folder for good, so that its node does not start them again. Other data stays. */
  remove(): Promise<void>
}
type By = Pick<Opener, 'lookup'>
interface Query {
  readonly system: By
  readonly folder: string
  readonly behavior: AnyBehavior
  readonly name: string | undefined
}
interface Found {
  readonly spec: ReplicaSpec
  readonly key: string
}

/** How many names of other groups the error for a missing group lists. */
const MAX_LISTED_GROUPS = 10

/**
 * Reads the key, state and timers of each actor that `replicated(b, { replicas: 1 })` has stored in the `dataDir` of a
 * stopped node. Pass `name` if the program gave one to `replicated` or `sharded`. The system must be a node, with
 * another `dataDir` or none. Reading rejects with StoreError while the folder is in use, and with GroupRefused if it
 * lacks the group, or if an actor cannot be read completely. If an actor has a tell whose delivery is not confirmed,
 * run the old program until it is idle.
 */
export function readReplicated<B extends AnyBehavior>(
  system: Pick<Opener, 'lookup'>,
  dataDir: string,
  behavior: B,
  options: { readonly name?: string } = {},
): StoredGroup<StateOf<B>> {
  const invalid = (why: string): InvalidCall => new InvalidCall(`readReplicated: ${why}`)
  checkOptions('readReplicated', options, { name: 'string' })
  if (typeof dataDir !== 'string') throw invalid('the second argument must be the path of a folder')
  if (isHosted(behavior) || typeof behavior?.handlers !== 'object')
    throw invalid('pass the behavior itself, without replicated(…) or sharded(…)')
  const environment = environmentOf(system)
  // only a node can decode the format in which nodes store their values
  if (environment.node === undefined) throw invalid("the system must be a node: add node: { name: 'import' }")
  const folder = dataPath('readReplicated: dataDir', dataDir)
  if (environment.dataDir === folder)
    throw invalid('a system starts the groups in its own dataDir, so give this one another dataDir, or only a store')
  const query: Query = { system, folder, behavior, name: options.name }
  return {
    [Symbol.asyncIterator]: () => read(query) as AsyncGenerator<StoredActor<StateOf<B>>>,
    remove: () => remove(query),
  }
}

async function* read(query: Query): AsyncGenerator<StoredActor> {
  const store = await openFolder(query)
  try {
    for (const { actor } of replayAll(store, query)) if (actor !== undefined) yield actor
  } finally {
    await store.close()
  }
}

async function remove(query: Query): Promise<void> {
  const store = await openFolder(query)
  try {
    // replay all first, so that nothing is deleted from a group that a read would refuse
    const members = Array.from(replayAll(store, query), ({ member }) => member)
    for (const member of members) forgetReplica(store, member)
    await store.sync()
  } finally {
    await store.close()
  }
}

async function openFolder({ folder }: Query): Promise<Store> {
  const store = await openStoppedStore(folder)
  if (store === undefined) throw new GroupRefused(`${folder} is not the dataDir of a node with replicated actors`)
  return store
}

/** Replays the replicas of the requested group, one at a time. */
function* replayAll(store: Store, query: Query): Generator<{ member: string; actor: StoredActor | undefined }> {
  for (const { spec, key } of find(store, query)) {
    const log = store.load<Sealed>(spec.member)
    checkIntact(store, query)
    const actor = replayStored(query.system, query.behavior, spec, log)
    // 'eu/carts/ann' with the key 'ann' belongs to the group 'eu/carts', and not to 'eu'; release 8 may store no key
    if (actor !== undefined && actor.key !== '' && actor.key !== key) continue
    yield { member: spec.member, actor: actor && { ...actor, key } }
  }
}

/** Throws if the disk has failed to return anything, since that may have been a whole key. */
function checkIntact(store: Store, { folder }: Query): void {
  const [place] = store.takeDamage()
  if (place === undefined) return
  throw new GroupRefused(
    `${folder} is damaged (replicas/${place}): start its program, see what the log reports, and read a folder that backup() writes`,
  )
}

/** Lists the replicas of the requested group, each with its key. A group without keys has the key ''. */
function find(store: Store, query: Query): Found[] {
  const { system, behavior, folder } = query
  const specs = storedSpecs(store)
  checkIntact(store, query)
  const ofBehavior = specs.filter(
    ({ of }) => of === undefined || nameIn(namesFrom(system, of)) === `replica(${behavior.name})`,
  )
  // without a name, `replicated(cart)` is called 'cart', and `sharded(replicated(cart))` 'replicated(cart)'
  const names = query.name === undefined ? [behavior.name, `replicated(${behavior.name})`] : [query.name]
  const matches = names.map(name => keysIn(ofBehavior, name)).filter(found => found.length > 0)
  if (matches.length === 1) return matches[0]!
  if (matches.length > 1)
    throw new GroupRefused(`${folder} has both '${names.join("' and '")}': choose one with the option name`)
  const others = [...new Set(specs.map(({ group, options }) => (options.isKeyed ? group.split('/')[0]! : group)))]
  const listed = others.length === 0 ? 'none' : `'${others.slice(0, MAX_LISTED_GROUPS).join("', '")}'`
  throw new GroupRefused(`${folder} has no group '${names.join("' or '")}' of '${behavior.name}'; it has ${listed}`)
}

function keysIn(specs: readonly ReplicaSpec[], name: string): Found[] {
  return specs
    .filter(({ group }) => group === name || group.startsWith(`${name}/`))
    .map(spec => ({ spec, key: spec.group.slice(name.length + 1) }))
}

function nameIn(names: BehaviorNames): string {
  return 'inner' in names ? `${names.name}(${nameIn(names.inner)})` : names.name
}

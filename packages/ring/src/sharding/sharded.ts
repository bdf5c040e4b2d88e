// `sharded(behavior, options)`: one actor per key, across all threads and nodes. `system.spawn` opens the group, or
// finds it by name. README.md describes the parts.
//
// Invariants:
// - A group has a fixed number of shards, and a key always belongs to the same shard.
// - Opening a group spawns only this node's region. Everything else follows from cluster membership, so the result does
//   not depend on which node opens first, or how often.
import {
  type AnyBehavior,
  type Behavior,
  type Hosted,
  InvalidCall,
  type Keyed,
  type Ref,
  type SpawnOptions,
} from '@troupe/actors'
import {
  announceGroup,
  findOrSpawn,
  hosted,
  isHosted,
  keyed,
  type Opener,
  type Site,
  sites,
} from '@troupe/actors/hosting'
import {
  checkOptions,
  checkCanUpgradeOlderNodes,
  maintainIndex,
  noteKeyHost,
  openStoreFor,
  persistentName,
  spawnRoot,
} from '@troupe/actors/internal'
import { isAvailable, openAvailableGroup } from '../available/available.ts'
import { askElsewhere } from './ask-elsewhere.ts'
import { paced } from './pacing.ts'
import { hasCheckpoint } from './passivation.ts'
import { type CacheSpec, readCache } from './read-cache.ts'
import { describeConflict, groupOf, type GroupSettings, nameOnNode } from './group.ts'
import { shardProxy } from './shard-proxy.ts'
import { type OpenableRegion, shardRegion } from './shard-region.ts'
import type { TableCopy } from './shard-coordinator.ts'

/**
 * The options of `sharded`, beside `init`: the argument for the `state` of each actor, required if `state` takes one.
 */
export interface ShardOptions {
  /**
   * The name of the group. `system.spawn` with the same name finds the same group, on all nodes. A store files
   * the keys of a persistent group under this name.
   * @default the name of the behavior
   */
  name?: string
  /** How many shards the group has, 1 to 4,096. It cannot change while any node runs the group. @default 64 */
  shards?: number
  /**
   * After how many ms without a message an actor ends. Its state ends with it, unless the behavior is persistent,
   * replicated, or has a `checkpoint`. The next message starts the actor again. Each node follows its own value.
   * @default never; 60,000 for a persistent behavior
   */
  idle?: number
  /** An actor of `shardTable` that receives the owning node of each shard, before any shard moves. @default none */
  table?: Ref<TableCopy>
}

/** After how many ms without a message a persistent actor leaves memory, by default. */
const PERSISTENT_IDLE_MS = 60_000

/**
 * Makes a group of actors from a behavior, one for each key: `const buckets = await system.spawn(sharded(bucket, {
 * init: 2 }))`. Then `buckets.at(key)` is the ref of a key's actor. The spawn rejects with InvalidCall if the group
 * exists with other options or another behavior.
 */
export function sharded<I extends unknown[], S, H, F = unknown>(
  b: Behavior<I, S, H, F>,
  ...options: [] extends I ? [options?: ShardOptions & { init?: I[0] }] : [options: ShardOptions & { init: I[0] }]
): Hosted<Keyed<Behavior<I, S, H, F>>> {
  const [given = {}] = options as [(ShardOptions & { init?: unknown })?]
  checkOptions('sharded', given, { name: 'any', shards: 'any', idle: 'any', table: 'object', init: 'any' })
  const storedName = persistentName(b)
  const defaultIdle = storedName === undefined ? Infinity : PERSISTENT_IDLE_MS
  const { name = storedName ?? b?.name, shards = 64, idle = defaultIdle, init, table } = given
  const isAvailableBehavior = typeof b === 'object' && isAvailable(b)
  if (isHosted(b) && b.name === undefined)
    throw new InvalidCall('sharded(…): this is a sharded group already: pass the behavior itself')
  if (typeof name !== 'string' || name === '')
    throw new InvalidCall('sharded: the name of a group must be a string that is not empty')
  if (!Number.isInteger(shards) || shards < 1 || shards > 4_096) {
    throw new InvalidCall(`sharded '${name}': shards is a whole number from 1 to 4,096, not ${String(shards)}`)
  }
  if (!(typeof idle === 'number' && idle > 0)) {
    throw new InvalidCall(`sharded '${name}': idle is a number of ms above 0, not ${String(idle)}`)
  }
  if (isAvailableBehavior && table !== undefined)
    throw new InvalidCall(`sharded '${name}': copies have no table; ownersOf(group).inspect() says who has them`)
  const settings: GroupSettings = { group: name, shards, init, idle, table }
  return hosted(async (system, spawned) => {
    checkSpawn(name, spawned)
    // a behavior wrapped in `available(…)` does its own placement and routing
    const handle = await (isAvailableBehavior
      ? openAvailableGroup(system, b, { init, shards, idle, group: options[0]?.name })
      : openGroup(system, b, settings, given.name === undefined))
    announceGroup(system, handle)
    return handle
  }) as never
}

/**
 * Cached copies of a group's actors, one on each thread that reads them, for keys with many readers: `copies(system,
 * counter, { within: 50 }).at('hot')`. Answers are at most `within` ms old. It works for `readonly` handlers of
 * behaviors with a `checkpoint`. Throws InvalidCall.
 */
export function copies<I extends unknown[], S, H>(
  by: Pick<Opener, 'lookup'>,
  b: Behavior<I, S, H>,
  options: { readonly name?: string; readonly within: number },
): Keyed<Behavior<I, S, H>> {
  checkOptions('copies', options, { name: 'string', within: 'any' })
  const { name = b?.name, within } = options
  if (!(typeof within === 'number' && within > 0))
    throw new InvalidCall(`copies: within is a number of ms above 0, not ${String(within)}`)
  if (!hasCheckpoint(b))
    throw new InvalidCall(`copies: '${b?.name}' has no checkpoint, and copies work only for behaviors that have one`)
  const of: CacheSpec = { group: name, behavior: b.name, within }
  return keyed(by, b, readCache, JSON.stringify(of))
}

function checkSpawn(group: string, spawned: SpawnOptions): void {
  if (spawned.name !== undefined || spawned.on !== undefined || spawned.pinned) {
    throw new InvalidCall(
      `sharded '${group}': leave out on, pinned and name: its actors run on all threads, and its name is set by sharded(…, { name })`,
    )
  }
}
/** Opens a sharded group on this node, or finds it. Rejects with InvalidCall if it exists with other settings. */
export async function openGroup(
  system: Opener,
  inner: AnyBehavior,
  settings: GroupSettings,
  hasDefaultName: boolean,
): Promise<Keyed<AnyBehavior>> {
  const { group } = settings
  const [{ id, hosts }] = sites(system) as [Site]
  if (persistentName(inner) !== undefined) await openStoreFor(system, inner, group, hasDefaultName)
  else if (!isHosted(inner) && hosts !== false) checkCanUpgradeOlderNodes(system, inner)
  const call = `${settings.isSingleton ? 'singleton' : 'sharded'} '${group}'`
  const requested = groupOf(inner, settings)
  const kind = shardRegion(inner, settings)
  const find = (node: string): Promise<Ref<OpenableRegion> | undefined> => system.lookup(kind, nameOnNode(node, group))
  // this node's region may exist already, because the coordinator has regions spawned on all nodes
  const spawn = (): Promise<Ref<OpenableRegion>> => spawnRoot(system, kind, undefined, { name: nameOnNode(id, group) })
  const other = await paced(system, 'open', inner.name, async () =>
    hosts === false
      ? await askElsewhere(system, call, find, region => region.ask.opened(requested))
      : await (await findOrSpawn(() => find(id), spawn)).with({ deadline: Infinity }).ask.opened(requested, 'program'),
  )
  if (other !== undefined)
    throw new InvalidCall(
      `${call}: a group of this name exists, ${describeConflict(other, requested) ?? `with idle ${other.idle}; this one has ${requested.idle}`}`,
    )
  if (isHosted(inner)) noteKeyHost(system, group, inner)
  const handle = keyed(system, inner, shardProxy, group)
  // a script that only calls the group must not impose its code on the index
  if (hosts !== false) await maintainIndex(system, inner, group, settings.init)
  return handle
}

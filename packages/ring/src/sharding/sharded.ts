// `sharded(behavior, options)`: one actor a key, over all threads and nodes. `system.spawn` of it opens the group, or
// finds it by its name.
//
//   hosting/gateway.ts             each thread's way to the group         sharding/shard.ts         the router of some keys, and their actors
//   sharding/shard-coordinator.ts   which shards there are, and where      sharding/shard-region.ts  the group's part on each node
//   sharding/shard-table.ts         which shards there are, as data        sharding/allocation.ts    which node a shard belongs to
//
// A group has a fixed number of shards; a key always has the same one. Invariant: opening a group makes nothing but
// this node's region; all else follows from who is there, so it is the same whoever opens first, and how often.
import {
  type AnyBehavior,
  type Behavior,
  type Hosted,
  InvalidCall,
  type Keyed,
  NameTaken,
  type Ref,
  type SpawnOptions,
} from '@troupe/actors'
import { hosted, isHosted, keyed, type Opener, type Site, sites, spawnRoot } from '@troupe/actors/hosting'
import { isAvailable, openCopies } from '../available/available.ts'
import { hasCheckpoint } from './passivation.ts'
import { type CopiesOf, copyGateway } from './copies.ts'
import { difference, groupOf, type GroupSettings, regionOn } from './group.ts'
import { shardGateway } from './shard-proxy.ts'
import { type Opened, shardRegion } from './shard-region.ts'
import type { TableCopy } from './shard-coordinator.ts'

/**
 * The options of `sharded`, beside `init`: the argument for the `state` of each actor, required if `state` takes one.
 */
export interface ShardOptions {
  /**
   * The name of the group. `system.spawn` with the same name finds the same group, on all nodes.
   * @default the name of the behavior
   */
  name?: string
  /** How many shards the group has, 1 to 4,096. It cannot be changed later. @default 64 */
  shards?: number
  /**
   * After how many ms without a message an actor ends. Its state ends with it, unless the behavior has a `checkpoint`.
   * The next message starts the actor again.
   * @default never
   */
  idle?: number
  /** An actor of `shardTable` that is told which node each shard belongs to, before anything moves. @default none */
  table?: Ref<TableCopy>
}

/**
 * Makes a group of actors from a behavior, one for each key: `const buckets = await system.spawn(sharded(bucket, {
 * init: 2 }))`. Then `buckets.at(key)` is the ref of a key's actor. The spawn rejects with InvalidCall if the group
 * exists with other options or another behavior.
 */
export function sharded<I extends unknown[], S, H>(
  b: Behavior<I, S, H>,
  ...options: [] extends I ? [options?: ShardOptions & { init?: I[0] }] : [options: ShardOptions & { init: I[0] }]
): Hosted<Keyed<Behavior<I, S, H>>> {
  const { name = b?.name, shards = 64, idle = Infinity, init, table, ...others } = options[0] ?? {}
  const isOurs = typeof b === 'object' && isAvailable(b)
  if (isHosted(b) && b.name === undefined)
    throw new InvalidCall('sharded(…): this is a sharded group already: pass the behavior itself')
  const strange = Object.keys(others)
  if (strange.length > 0)
    throw new InvalidCall(`sharded: there is no '${strange[0]}'; there are name, shards, idle, table, init`)
  if (typeof name !== 'string' || name === '')
    throw new InvalidCall('sharded: the name of a group must be a string that is not empty')
  if (!Number.isInteger(shards) || shards < 1 || shards > 4_096) {
    throw new InvalidCall(`sharded '${name}': shards is a whole number from 1 to 4,096, not ${String(shards)}`)
  }
  if (!(typeof idle === 'number' && idle > 0)) {
    throw new InvalidCall(`sharded '${name}': idle is a number of ms above 0, not ${String(idle)}`)
  }
  if (isOurs && table !== undefined)
    throw new InvalidCall(`sharded '${name}': copies have no table; ownersOf(group).inspect() says who has them`)
  const settings: GroupSettings = { group: name, shards, init, idle, table }
  return hosted((system, spawned) => {
    checkSpawn(name, spawned)
    // which nodes have a key, and the way there, is its host's to say
    return isOurs ? openCopies(system, b, { init, shards, idle, group: options[0]?.name }) : open(system, b, settings)
  }) as never
}

/**
 * Copies of a group's actors, one on each thread that reads them, for keys that many read: `copies(system, counter, {
 * within: 50 }).at('hot')`. Answers are at most `within` ms old. It works for `readonly` handlers of behaviors with a
 * `checkpoint`. Throws InvalidCall.
 */
export function copies<I extends unknown[], S, H>(
  by: Pick<Opener, 'lookup'>,
  b: Behavior<I, S, H>,
  { name = b?.name, within }: { readonly name?: string; readonly within: number },
): Keyed<Behavior<I, S, H>> {
  if (!(typeof within === 'number' && within > 0))
    throw new InvalidCall(`copies: within is a number of ms above 0, not ${String(within)}`)
  if (!hasCheckpoint(b))
    throw new InvalidCall(`copies: '${b?.name}' has no checkpoint, and copies work only for behaviors that have one`)
  const of: CopiesOf = { group: name, behavior: b.name, within }
  return keyed(by, b, copyGateway, JSON.stringify(of))
}

function checkSpawn(group: string, spawned: SpawnOptions): void {
  if (spawned.name !== undefined || spawned.on !== undefined) {
    throw new InvalidCall(
      `sharded '${group}': leave out on and name: its actors run on all threads, and its name is set by sharded(…, { name })`,
    )
  }
}
async function open(system: Opener, inner: AnyBehavior, settings: GroupSettings): Promise<Keyed<AnyBehavior>> {
  const { group } = settings
  const [{ id }] = sites(system) as [Site]
  const region = await regionHere(system, inner, settings, id)
  const own = groupOf(inner, settings)
  const other = await region.with({ deadline: Infinity }).ask.opened(own)
  if (other !== undefined)
    throw new InvalidCall(`sharded '${group}': a group of this name exists, ${difference(other, own)}`)
  return keyed(system, inner, shardGateway, group)
}

/** This node's part in the group, which may have been asked to take part before. */
async function regionHere(
  system: Opener,
  inner: AnyBehavior,
  settings: GroupSettings,
  node: string,
): Promise<Ref<Opened>> {
  const kind = shardRegion(inner, settings)
  const name = regionOn(node, settings)
  for (;;) {
    const known = await system.lookup(kind, name)
    if (known !== undefined) return known
    try {
      return await spawnRoot(system, kind, undefined, { name })
    } catch (error) {
      if (!(error instanceof NameTaken)) throw error
    }
  }
}

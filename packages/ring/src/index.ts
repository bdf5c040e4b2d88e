// @troupe/ring: consistent hashing, which needs no actor system, and behaviors with one actor per key. Public names
// only.
import './hashing/codec.ts'

export {
  available,
  type AvailableOptions,
  type Merges,
  type Owners,
  ownersOf,
  session,
  type Session,
  stated,
  type Stated,
} from './available/available.ts'
export { Behind } from './available/replica-actor.ts'
export { TooFewCopies } from './available/key-turn.ts'
export type { Owner } from './available/owners.ts'
export { copies, sharded } from './sharding/sharded.ts'
export type { ShardOptions } from './sharding/sharded.ts'
export { shardOf } from './sharding/shard-loss.ts'
export { groupOf, keyOf } from './sharding/keys/own-group.ts'
export { singleton, type SingletonOptions } from './sharding/singleton.ts'
export { shardTable } from './sharding/shard-table.ts'
export { ring, type Ring } from './hashing/ring.ts'
export { RingError, type RingErrorCode } from './hashing/ring-error.ts'
export type { HashName } from './hashing/hash/hash.ts'
export type { Key } from './hashing/hash/key-bytes.ts'
export type { NodeSpec, RingNode } from './hashing/node.ts'
export type { RingOptions } from './hashing/options.ts'
export type { Strategy } from './hashing/strategies/placement.ts'
export type { KeyMove, Move, Plan, RangeMove } from './hashing/plan.ts'

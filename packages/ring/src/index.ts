// @troupe/ring: consistent hashing by itself, without a system; and behaviors with an actor a key. Public names only.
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
} from './available.ts'
export { Behind } from './available/copied-actor.ts'
export { TooFewCopies } from './available/key-turn.ts'
export type { Owner } from './available/copy-group.ts'
export { copies, sharded } from './sharded.ts'
export type { ShardOptions } from './sharded.ts'
export { shardTable } from './hosting/shard-table.ts'
export { ring, type Ring } from './ring.ts'
export { RingError, type RingErrorCode } from './ring-error.ts'
export type { HashName } from './hash/hash.ts'
export type { Key } from './hash/key-bytes.ts'
export type { NodeSpec, RingNode } from './node.ts'
export type { RingOptions } from './options.ts'
export type { Strategy } from './strategies/placement.ts'
export type { KeyMove, Move, Plan, RangeMove } from './plan.ts'

// The boundary between a replica's driver and its actor, which tests replace with a network and a disk of their own.
import type { AnyRef, Ref } from '@troupe/actors'
import type { Sealed } from '@troupe/actors/hosting'
import type { StoreEffect } from '../../log/storage.ts'
import type { ReplicaPeer } from '../replica-messages.ts'
import type { WallClock } from '../storage/clock-note.ts'

/** The services that `ReplicaDriver`, which runs one Paxos replica, needs from the actor around it. */
export interface ReplicaPort {
  /** Identifies this incarnation of the replica. A move or restart begins a new incarnation. */
  readonly incarnation: number
  /** Returns ms since 1970, by a monotonic clock. */
  now(): number
  readonly wall: WallClock
  peer(member: string): Ref<ReplicaPeer> | undefined
  /** Returns a command that changes nothing. */
  emptyCommand(): Sealed
  /** Serializes a value that is sent in pieces. */
  encode(value: object): Uint8Array
  /** Validates and deserializes the joined pieces of a value. */
  decode(bytes: Uint8Array): unknown
  /** For a key: returns the ms since any replica on a member's thread has sent a message to this thread. */
  readonly silenceOf?: ((member: string) => number) | undefined
  /** True if a client's node has ended. */
  isGone?(client: AnyRef): boolean
  /** Writes records, and calls the driver's `written` when they are on disk. */
  write(effects: readonly StoreEffect<Sealed>[]): void
  /** Calls the driver's `flush` after the messages that are in the mailbox now. */
  scheduleFlush(): void
  /** Called when the replica starts or stops leading with a state that has not diverged. */
  leads(isLeading: boolean): void
  /** Called when the replica learns of another leader or other voters. */
  changed(leader: string | undefined, voters: readonly string[]): void
  /** Returns the command which tells the group that it has been restored. */
  restoredCommand(): Sealed
  /** Registers the replica again with its node's replica registry. */
  register(): void
  /** Logs a line for the node's operator. */
  log(level: 'info' | 'warn' | 'error', text: string): void
}

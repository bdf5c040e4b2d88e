// @troupe/paxos: agreement among nodes of which some may be lost. Public names only.
export type { AcceptorState } from './decree/acceptor.ts'
export type { Ballot } from './ballot.ts'
export { backup, type Backup } from './backup.ts'
export { replicated, type ReplicatedOptions, type Stale, stale } from './replicated.ts'
export { readReplicated, type StoredGroup } from './read-replicated.ts'
export { replicas, type Replicas } from './replicas.ts'
export { decisions } from './decisions.ts'
export { Decree, type DecreeOptions, type Effect } from './decree/decree.ts'
export { openStore } from './disk/open-store.ts'
export type { ReplicaDisk, ReplicaHost } from './disk/replica-disk.ts'
export type { Store } from './disk/store.ts'
export { StoreError, type StoreErrorCode, type StoreOptions } from '@troupe/actors/hosting'
export type { StoredRecord } from './log/acceptor.ts'
export type { Entry, LogMessage } from './log/messages.ts'
export type { Members } from './membership.ts'
export type { Answer, Decided, Message, Request, Vote } from './decree/messages.ts'
export { GroupRefused, NoQuorum, NotBegun } from './hosting/group-errors.ts'
export type { GroupReport } from './hosting/group-status.ts'
export type { ReplicaReport } from './hosting/replica-report.ts'
export { PaxosError, type PaxosErrorCode } from './paxos-error.ts'
export { type Quorums, quorumsOf, type QuorumSizes } from './quorum.ts'
export { Replica } from './log/replica.ts'
export type {
  Call,
  Outcome,
  ReadMode,
  ReplicaEffect,
  ReplicaEvent,
  ReplicaOptions,
  ReplicaStatus,
  RequestId,
} from './log/replica-events.ts'
export type { SessionLimits, StoredSession } from './log/sessions.ts'
export type { Machine, Snapshot } from './log/state-machine.ts'
export { emptyStore, type Remains, salvaged, type Stored, stored, type StoreEffect } from './log/storage.ts'

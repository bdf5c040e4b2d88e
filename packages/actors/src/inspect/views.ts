// The views of a running cluster: what each one takes, and what it returns. It imports nothing, so pages can load it.
//
// Invariants:
// - Keys, names, state and errors are users' text. Whoever shows them must keep them as text.
// - A view never fails because a node is silent. It has what the others know, and names that node in `unanswered`.
//   Only `replicatedKeys` and `move` have no partial result.

/**
 * Each view by its name, with its query and its result.
 *
 * Results are plain JSON: times are ms since 1970, durations are ms, shares are 0 to 1, and a missing value is `null`.
 * If a node is silent, a view has what the others know, and names that node in `unanswered`. So an empty list means
 * "none" only if `unanswered` is empty. Keys and messages may hold your users' text, so escape them.
 */
export interface Views {
  /** The cluster, the node that answers, and what it allows. */
  about: { query: NoQuery; result: About }
  /** What needs attention, the worst first. */
  problems: { query: NoQuery; result: ProblemsView }
  /** The nodes, with their threads and links. */
  nodes: { query: NoQuery; result: NodesView }
  /** The calls, time and faults of each behavior and handler, in the last one or two seconds. */
  behaviors: { query: NoQuery; result: BehaviorsView }
  /** The busiest actors and keys. */
  actors: { query: ActorsQuery; result: ActorsView }
  /** One actor or key, with its state and mailbox. It wakes no key. */
  actor: { query: Target; result: ActorView }
  /** The running replicated groups, the least healthy first. It omits keys that sleep. */
  groups: { query: ListQuery; result: GroupsView }
  /** The figures of `health().replicas`, and the moves of replicas that are under way. */
  replicas: { query: NoQuery; result: ReplicasView }
  /** The keys of a group of `sharded(replicated(…))`. It fails rather than leave out a key. */
  replicatedKeys: { query: PageQuery & { readonly group: string }; result: ReplicatedKeysView }
  /** Whether a node may stop. A check that gets no answer has `ok: false`. */
  canStop: { query: { readonly node: string }; result: CanStopView }
  /** The progress of a decommission or a rebalance. It fails if the node `runsOn` does not answer. */
  move: { query: { readonly runsOn: string; readonly from?: string }; result: MoveView }
  /** The shards and running keys of each node. */
  shards: { query: NoQuery; result: ShardsView }
  /** The holders and waiters of locks, those with the most waiters first. */
  locks: { query: ListQuery; result: LocksView }
  /** What each goroutine and running handler waits for. */
  waits: { query: ListQuery; result: WaitsView }
  /** Profiles the process that answers, for 5 `seconds` by default and 60 at most. */
  profile: { query: { readonly seconds?: number }; result: ProfileView }
  /** The persistent groups. */
  stored: { query: NoQuery; result: StoredView }
  /** The stored keys of a persistent group. */
  keys: { query: KeysQuery; result: KeysView }
  /** Reminders, stored tells and unpublished events. */
  messages: { query: MessagesQuery; result: MessagesView }
  /** The runs of workflows, stuck ones first. */
  runs: { query: RunsQuery; result: RunsView }
  /** One run, with its last 1,000 steps. */
  run: { query: KeyTarget; result: RunView }
  /** The readers of durable events, and their lag. */
  readers: { query: NoQuery; result: ReadersView }
}
export type NoQuery = Readonly<Record<string, never>>

/** What every view has. */
export interface View {
  /** When the view was taken. Watchers share a view for up to a second. */
  readonly at: number
  /** The nodes and threads whose part is missing. */
  readonly unanswered: readonly Unanswered[]
}
export interface Unanswered {
  readonly node: string
  /** The silent thread, or null if the whole node is silent. */
  readonly thread: number | null
  /** `'old-release'`: the node's release does not know the question. `'store'`: the thread could not read the store. */
  readonly why: 'blocked' | 'unreachable' | 'timeout' | 'old-release' | 'store' | 'failed'
  readonly detail: string
}

export interface ListQuery {
  /** Lists only what has this text in its name or key. Case and surrounding spaces are ignored. */
  readonly search?: string
  /** The maximum number of rows: 50 by default, 1,000 at most. */
  readonly limit?: number
}

/** Names an actor by its id, or a key of a group. */
export type Target = ActorTarget | KeyTarget
export interface ActorTarget {
  /** The actor's id, or the name that it was spawned with. */
  readonly actor: string
}
export interface KeyTarget {
  readonly group: string
  readonly key: string
}

/** A user's value, written as JavaScript. `text` is null if the inspector may not show state. */
export interface ValueText {
  readonly text: string | null
  /** True if the text ends at `About.maxStateChars`. */
  readonly truncated: boolean
}

/** The node that answers, and what it allows. */
export interface About extends View {
  /** The cluster's name, and the node's. A process that is no node has the node name `'local'`. */
  readonly cluster: string
  readonly node: string
  readonly pid: number
  readonly startedAt: number
  readonly allowsActions: boolean
  readonly allowsState: boolean
  readonly maxStateChars: number
}

export interface ProblemsView extends View {
  /** What needs attention, the worst first. At most 5 of each kind. */
  readonly problems: readonly Problem[]
}
export interface Problem {
  readonly kind: ProblemKind
  readonly severity: 'error' | 'warning'
  /** What is wrong, in one sentence. */
  readonly text: string
  /** What to do, if that is more than one action on the subject. */
  readonly advice: string | null
  readonly subject: Subject
}
/** The `kind` of a problem, and when it is reported. */
export type ProblemKind =
  /** The node that answers does not reach a majority of the voters. */
  | 'no-majority'
  /** A node does not answer, or has been down for less than 10 minutes. */
  | 'silent-node'
  /** A node is drained, or is leaving. */
  | 'leaving-node'
  /** A thread is blocked. */
  | 'blocked-thread'
  /** A thread's heap is over 85 % full. */
  | 'full-heap'
  /** A thread has rejected asks in the last 10 s. */
  | 'overload'
  /** A node cannot reach NATS or the store. */
  | 'link-down'
  /** The clock of a node or its database is more than 3 s off. */
  | 'wrong-clock'
  /** An actor takes half of a thread, or a key gets 50 calls a second and half of its behavior's calls. */
  | 'hot-actor'
  /** A mailbox is 80 % full, or has 100 messages that are ten seconds of work. */
  | 'full-mailbox'
  /** A turn has taken 5 s, and messages wait behind it. */
  | 'long-turn'
  /** A replicated group has no majority, or has a replica over 1,000 entries behind. */
  | 'sick-group'
  /** Replicated groups lack a current replica. */
  | 'under-replicated'
  /** Replicated groups that no `sick-group` names lack a majority. */
  | 'unavailable-groups'
  /** Missing disks may have all replicas of a group. */
  | 'uncounted-groups'
  /** A node that may hold replicas is missing, and has not been decommissioned. */
  | 'missing-replicas'
  /** A program lacks the behavior of a replicated group. */
  | 'unimported-group'
  /** A lock has waiters, and has been held or waited for over 5 s. */
  | 'held-lock'
  /** A run of a workflow is stuck. */
  | 'stuck-run'
  /** Runs of a workflow have failed. */
  | 'failed-runs'
  /** Runs of a workflow need attention. */
  | 'run-warning'
  /** A job queue is paused. */
  | 'paused-queue'
  /** A behavior's `index` throws for some keys. */
  | 'failing-index'
  /** The store has keys of a group that no node has spawned, as after a rename. */
  | 'unspawned-group'
  /** The handler of a stored message has failed. */
  | 'failing-message'
  /** A reader of events is over 1,000 messages behind, or its last attempt has failed. */
  | 'lagging-reader'
/** What a problem is about, with the fields that its view and its actions take. */
export type Subject =
  | { readonly kind: 'node'; readonly node: string; readonly thread: number | null }
  | { readonly kind: 'actor'; readonly target: Target }
  /** A replicated group, or with `isStored` a persistent one. An empty name stands for all replicated groups. */
  | { readonly kind: 'group'; readonly group: string; readonly isStored?: true }
  | { readonly kind: 'lock'; readonly server: string; readonly lock: string }
  /** With `list`, it is about all runs of the group that match, and `key` is empty. */
  | ({ readonly kind: 'run'; readonly list?: Pick<RunsQuery, 'status' | 'where'> } & KeyTarget)
  | ({ readonly kind: 'message' } & MessageTarget)
  | { readonly kind: 'reader'; readonly reader: string }

// ── nodes ───────────────────────────────────────────────────────────────────────────────────────────────────
export interface NodesView extends View {
  /** Whether the node that answers reaches a majority of the voters. */
  readonly majority: boolean
  readonly nodes: readonly NodeRow[]
}
export interface NodeRow {
  readonly node: string
  /** `name~incarnation`. */
  readonly id: string
  readonly state: 'joining' | 'up' | 'suspect' | 'leaving' | 'left' | 'down'
  /** The reason for the state. */
  readonly why: string
  readonly zone: string
  /** The protocol release; 0 if it is not known. */
  readonly release: number
  /** Whether the node votes on membership. Without a majority, one that is down still counts, and takes `down`. */
  readonly votes: boolean
  /** True for the node that answers. */
  readonly self: boolean
  /** The process, or null if the node has not answered. `rss` is in bytes. */
  readonly process: {
    readonly pid: number
    readonly host: string
    readonly startedAt: number
    readonly rss: number
    /** How many ms its clock is ahead of the cluster's time, or behind if negative. Absent up to 3 s. */
    readonly clockSkew?: number
    /** The same for the clock of its database. */
    readonly databaseSkew?: number
  } | null
  readonly threads: readonly ThreadRow[]
  /** The node's connections to NATS and to the store. */
  readonly links: readonly LinkRow[]
}
export interface ThreadRow {
  /** The number that `thread(n)` takes. The main thread is 0. */
  readonly thread: number
  /** The share of time in which the thread works, and the used share of its heap. */
  readonly busy: number
  readonly heap: number
  readonly actors: number
  readonly turnsPerSecond: number
  /** What was short, if the thread has refused calls in the last ten seconds. */
  readonly shortage?: 'actor' | 'thread' | 'offload' | 'lock' | 'replicas' | 'store' | 'door' | 'memory'
  /** Set while the thread is blocked: for how long, and in which handler if that is known. */
  readonly blocked: { readonly ms: number; readonly actor: string | null; readonly handler: string | null } | null
}
export interface LinkRow {
  readonly kind: 'nats' | 'store'
  /** A path, or an address without its password. */
  readonly location: string
  readonly up: boolean
  readonly lastError: { readonly at: number; readonly message: string } | null
}

// ── behaviors and actors ────────────────────────────────────────────────────────────────────────────────────
/** Rates are measured while somebody watches, over the last second or so. */
export interface Load {
  readonly callsPerSecond: number
  /** The time spent in handlers, in threads: 0.5 is half of one thread. */
  readonly busy: number
}
export interface BehaviorsView extends View {
  /** The busiest first. */
  readonly behaviors: readonly BehaviorRow[]
}
export interface BehaviorRow extends Load {
  readonly behavior: string
  /** True for the behaviors that Troupe runs for itself, such as shards and replicas. */
  readonly internal: boolean
  readonly actors: number
  /** The messages that wait in the mailboxes of all its actors. */
  readonly queued: number
  /** The faults since the node was first inspected. */
  readonly faults: number
  readonly handlers: readonly HandlerRow[]
}
export interface HandlerRow extends Load {
  readonly handler: string
  /** The mean time for which a call keeps its thread busy, or null if there was none. */
  readonly meanMs: number | null
  readonly faults: number
}

export interface ActorsQuery extends ListQuery {
  /** Ranks by time in handlers (the default), by calls, by waiting messages, or by the age of the running turn. */
  readonly by?: 'busy' | 'calls' | 'mailbox' | 'turn'
  readonly behavior?: string
  readonly node?: string
  /** Also lists the actors that Troupe runs for itself. */
  readonly internal?: boolean
}
export interface ActorsView extends View {
  /** The number of actors that match. */
  readonly total: number
  readonly actors: readonly ActorRow[]
}
/** An actor as a list names it. Pass `target` to the view `actor`, and to actions. */
export interface ActorLabel {
  readonly target: Target
  /** The name to show: `group/key`, the actor's own name, or its id. */
  readonly label: string
  readonly behavior: string
}
export interface ActorRow extends ActorLabel, Load {
  readonly id: string
  readonly node: string
  readonly thread: number
  /**
   * Mostly `'running'`. Before that: `'expected'` (messages have come before its spawn), `'placed'` (spawned, not
   * started) and `'starting'`. `'waiting'` for its restart. In a move: `'leaving'`, `'arriving'`. Last: `'stopping'`.
   */
  readonly status: string
  /** The messages in its mailbox, and how many of their size fit. */
  readonly queued: number
  readonly capacity: number
  /** How full the mailbox is, from 0 to 1, not counting its room for bursts of tells. Absent if it is empty. */
  readonly utilization?: number
  /** The oldest turn that has not ended. */
  readonly turn: { readonly handler: string; readonly ms: number } | null
}

export interface ActorView extends View {
  /** The running actor, or null if there is none. Looking at a key never starts its actor. */
  readonly actor: ActorDetail | null
  /** What the store has of a persistent key, or null. */
  readonly stored: StoredKey | null
}
export interface ActorDetail extends ActorRow {
  readonly version: number
  readonly handlers: readonly string[]
  readonly restarts: number
  readonly pinned: boolean
  readonly state: ValueText
  /** The waiting messages by handler, the most frequent first. */
  readonly mailbox: readonly { readonly handler: string; readonly count: number }[]
  readonly timers: readonly { readonly handler: string; readonly dueInMs: number; readonly everyMs: number | null }[]
  readonly parent: ActorLabel | null
  /** The first 100 of its `childCount` children. */
  readonly children: readonly ActorLabel[]
  readonly childCount: number
  /** Who has called it lately, and whom it has called. `peer` is null for code outside of actors. */
  readonly callers: readonly Traffic[]
  readonly callees: readonly Traffic[]
}
export interface Traffic {
  readonly peer: ActorLabel | null
  readonly callsPerSecond: number
}

// ── waits and profiles ──────────────────────────────────────────────────────────────────────────────────────

export interface WaitsView extends View {
  /** Goroutines and open turns, the longest waits first. Equal ones are one row. `total` counts all of them. */
  readonly waits: readonly {
    /** Null for code outside actors, such as the main program. `handler` is null for that, and for a goroutine. */
    readonly behavior: string | null
    readonly handler: string | null
    readonly count: number
    readonly waitsFor: string
    /** The numbers of the first few channels that the row waits for. */
    readonly channels: readonly number[]
    /** The longest wait, to about a second; then who has it, and where. A turn's age stands in for an unknown wait. */
    readonly ms: number | null
    readonly longest: ActorLabel | null
    readonly node: string
    readonly thread: number
    /** The URL of the module that declares the goroutine or the behavior. */
    readonly module: string | null
  }[]
  readonly total: number
  /** The channels that the rows name, with their waiting senders and receivers. A number holds within this view. */
  readonly channels: readonly {
    readonly channel: number
    readonly capacity: number
    readonly length: number | null
    readonly senders: number
    readonly receivers: number
  }[]
}

export interface ProfileView extends View {
  readonly node: string
  /** Each thread's name, such as `main` or `thread-2`, and the content of its `.cpuprofile`. */
  readonly threads: readonly { readonly thread: string; readonly profile: object }[]
  /** The heaviest functions of the user's code, with the libraries that they call. `at` is their busiest `path:line`. */
  readonly functions: readonly { name: string; at: string; ms: number; threads: readonly string[] }[]
}

// ── replicated groups, shards and locks ─────────────────────────────────────────────────────────────────────
export interface GroupsView extends View {
  readonly total: number
  /** Groups without a leader come first, then those that lack a replica or lag. */
  readonly groups: readonly GroupRow[]
}
export interface GroupRow {
  readonly group: string
  /** The leader's node, or null while there is none. */
  readonly leader: string | null
  /** False if its replicas keep nothing on disk. */
  readonly durable: boolean
  /** The last slot of the log that is decided. */
  readonly decided: number
  readonly replicas: readonly ReplicaRow[]
}
export interface ReplicaRow {
  readonly node: string
  /** `'silent'`: a voter that has not answered. */
  readonly role: 'leader' | 'candidate' | 'follower' | 'learner' | 'silent'
  readonly votes: boolean
  /** How many entries it is behind, or null if that is not known. */
  readonly lag: number | null
}

export interface ReplicasView extends View {
  /** Null if no node that has answered keeps replicas on a disk. */
  readonly safety: ReplicaSafety | null
  /** For each such node: how many of its replicas are behind, and whether all have been current since its start. */
  readonly nodes: readonly { readonly node: string; readonly behind: number; readonly caughtUp: boolean }[]
  /** The running groups that some node's `health()` lists in `groupsWithoutMajority`. Absent if there are none. */
  readonly stalled?: readonly string[]
  /** The decommissions and rebalances that inspectors have under way. */
  readonly moves: readonly MoveRow[]
  /** The groups of `sharded(replicated(…))` that some node has spawned. */
  readonly shardedGroups: readonly string[]
}
/** The figures of the whole cluster, with keys that sleep. They mean the same as in `system.health().replicas`. */
export interface ReplicaSafety {
  readonly groups: number
  readonly underReplicated: number
  readonly withoutMajority: number
  readonly examples: readonly string[]
  readonly missingNodes: readonly string[]
  readonly uncountedOn: readonly string[]
  readonly unimported?: readonly {
    readonly group: string
    readonly behavior: string
    readonly nodes: readonly string[]
  }[]
}
export interface ReplicatedKeysView extends PagedView {
  readonly keys: readonly { readonly key: string; readonly version: number; readonly nodes: readonly string[] }[]
}
export interface CanStopView extends View {
  readonly ok: boolean
  /** Why the node must not stop now. */
  readonly reasons: readonly string[]
}
export interface MoveView extends View {
  readonly move: MoveRow
}
export interface MoveRow {
  /** The node that does the work. */
  readonly runsOn: string
  /** The node that is decommissioned, or null for a rebalance. */
  readonly from: string | null
  readonly moved: number
  /** Null until the replicas are counted. */
  readonly remaining: number | null
  readonly ended: boolean
  /** Why it has failed. */
  readonly error: string | null
}

export interface ShardsView extends View {
  readonly groups: readonly ShardedGroupRow[]
}
export interface ShardedGroupRow {
  readonly group: string
  readonly behavior: string
  /** The number of shards that the group has. `shards` lists those that have answered, by number. */
  readonly shardCount: number
  readonly shards: readonly ShardRow[]
}
export interface ShardRow {
  readonly shard: number
  readonly node: string
  readonly thread: number
  /** The keys that have a running actor. */
  readonly keys: number
}

export interface LocksView extends View {
  readonly total: number
  /** The locks with the most waiters first. */
  readonly locks: readonly LockRow[]
  /** The servers of those locks first, then others up to the limit. `node` runs or leads one; null if none leads it. */
  readonly servers: readonly { readonly server: string; readonly replicated: boolean; readonly node: string | null }[]
}
export interface LockRow {
  /** The lock server, as the action `breakLock` takes it. */
  readonly server: string
  readonly lock: string
  readonly permits: number
  readonly holders: readonly (LockRequestRow & { readonly token: string; readonly leaseLeftMs: number })[]
  /** The first 100 of its `waiterCount` waiters, in order of arrival. */
  readonly waiters: readonly LockRequestRow[]
  readonly waiterCount: number
}
export interface LockRequestRow {
  readonly owner: string | null
  readonly node: string | null
  readonly permits: number
  /** For how long it has held the lock, or has waited. */
  readonly ageMs: number
}

// ── the store ───────────────────────────────────────────────────────────────────────────────────────────────
export interface StoredView extends View {
  /** Null if the system has no store, or that has not answered. */
  readonly store: { readonly kind: string; readonly location: string } | null
  readonly groups: readonly StoredGroupRow[]
}
export interface StoredGroupRow {
  readonly group: string
  /** True if the keys are the runs of a workflow. */
  readonly workflow: boolean
  readonly keys: number
  /** The number of keys for each status. */
  readonly statuses: readonly { readonly status: string; readonly count: number }[]
  readonly failing: number
  /** For how long the oldest due message has waited, or null if none is due. */
  readonly backlogMs: number | null
}

export interface PageQuery {
  /** The `next` of the previous page. */
  readonly after?: string
  /** The maximum number of rows: 50 by default, 1,000 at most. */
  readonly limit?: number
}
export interface PagedView extends View {
  /** Pass it as `after` for the next page. Null on the last one. */
  readonly next: string | null
}

export interface SearchedView extends PagedView {
  /** The fields of the group that `where` may name. */
  readonly searchable: readonly string[]
  /** Why the search may have missed keys, as while an index is being filled in. */
  readonly incomplete: string | null
}

export interface KeysQuery extends PageQuery {
  readonly group: string
  readonly status?: string
  /** Conditions on indexed fields, such as `customer=ann total>=100`. */
  readonly where?: string
}
export interface KeysView extends SearchedView {
  readonly keys: readonly KeyRow[]
}
export interface KeyRow extends KeyTarget {
  readonly version: number
  readonly status: string | null
  /** In the result of a search: the key's indexed fields, as text. */
  readonly fields?: Readonly<Record<string, string>>
}
export interface StoredKey extends KeyRow {
  readonly state: ValueText
  /** Its first 100 reminders, tells and events. */
  readonly messages: readonly MessageRow[]
}

export interface MessagesQuery extends PageQuery {
  readonly group?: string
  /** Requires `group`. */
  readonly key?: string
  /** Lists only reminders, or only messages whose handler has failed. */
  readonly only?: 'reminders' | 'failing'
}
export interface MessagesView extends PagedView {
  readonly messages: readonly MessageRow[]
}
/** Names a stored message, for the actions `retry` and `discard`. */
export interface MessageTarget extends KeyTarget {
  readonly name: string
}
export interface MessageRow extends MessageTarget {
  readonly kind: 'reminder' | 'tell' | 'event'
  /** Null for Troupe's own messages, such as the alarm of a workflow's run. */
  readonly handler: string | null
  readonly body: ValueText
  readonly due: number
  /** How a reminder repeats. */
  readonly rule: string | null
  /** The failed attempts, the last one's error, and the time of the next. */
  readonly tries: number
  readonly error: string | null
  readonly retryAt: number | null
}

// ── workflows and events ────────────────────────────────────────────────────────────────────────────────────
export interface RunsQuery extends PageQuery {
  /** By default, the runs of all workflows. */
  readonly group?: string
  readonly status?: string
  /** Conditions on indexed fields, such as `step=charge endedAt>-2h`. Requires `group`. */
  readonly where?: string
}
export interface RunsView extends SearchedView {
  /** The number of runs of each workflow and status, whatever the query. */
  readonly counts: readonly { readonly group: string; readonly status: string; readonly count: number }[]
  /** Stuck runs come first. */
  readonly runs: readonly RunRow[]
}
export interface RunRow extends KeyRow {
  readonly status: string
  readonly startedAt: number | null
  readonly endedAt: number | null
  /** Why the run is stuck, has failed, was cancelled, or needs attention. */
  readonly reason: string | null
}
export interface RunView extends View {
  readonly run: RunDetail | null
}
export interface RunDetail extends RunRow {
  readonly retries: number
  /** The stack and the causes of the step that has failed. */
  readonly stack: string | null
  readonly input: ValueText
  readonly result: ValueText | null
  /** The time line: the last 1,000 of its `stepCount` steps, in order. */
  readonly steps: readonly StepRow[]
  readonly stepCount: number
}
export interface StepRow {
  readonly name: string
  /** `'step'`, `'sleep'`, `'receive'`, `'undo'`, and the like. `'signal'` is a signal that the run has not received. */
  readonly kind: string
  readonly status: 'running' | 'waiting' | 'done' | 'failed'
  readonly startedAt: number | null
  readonly endedAt: number | null
  readonly attempts: number
  readonly error: string | null
  readonly result: ValueText | null
}

export interface ReadersView extends View {
  readonly readers: readonly ReaderRow[]
}
/** A reader of durable events. */
export interface ReaderRow {
  /** The event that is being retried. `discard` takes `reader` as its group, an empty key, and `number` as its name. */
  readonly failing?: { readonly reader: string; readonly number: string }
  readonly reader: string
  readonly event: string
  readonly node: string
  /** How many messages it has not handled yet, or null if that is not known. A message has the events of one turn. */
  readonly lag: number | null
  readonly error: string | null
}

// What one thread's core needs from the world around it. `runtime/threads` gives it on real threads, `testing/` on a
// virtual clock with simulated threads; core itself touches no clock, no randomness, no I/O.
//
// Invariants every platform keeps: frames posted to one thread arrive there in the order posted, system frames possibly
// ahead of user frames; `wake` leads to one later `Scheduler.run`; `wakeAt` to one later `Timers.advance`.

/** Threads of other nodes have numbers from here on, to 65,535. */
export const FIRST_FAR = 4096
/** Bytes that another node takes at once, in a message or as an actor that moves. */
export const MOST_AT_ONCE = 64 * 1024 * 1024

/** An actor, by the numbers that name it in frames and vaults. core/actors/address.ts says what they mean. */
export interface ActorNumbers {
  readonly home: number
  readonly birth: number
  readonly serial: number
  readonly protocol: { readonly number: number }
}

/** Which node a process is, and where it has numbered the threads of others. */
export interface NodeIdentity {
  /** `name~incarnation` */
  readonly id: string
  readonly places: Symbols
  readonly zone?: string | undefined
  /** Where it keeps what outlasts its process. */
  readonly dataDir?: string | undefined
  readonly cluster?: string | undefined
  /** Where a server carries the cluster: what that room has been told of it (core/peers/node-settings.ts). */
  readonly over?: { readonly options: unknown } | undefined
}

/**
 * What every part of a thread may need. core/thread/platform.ts has also what single rooms ask for: code, and threads
 * for `run`.
 */
export interface Platform {
  readonly thread: number
  /** Which node of a cluster the process is; undefined where it is none. */
  readonly node?: NodeIdentity | undefined
  /**
   * Whether this node holds the leases of a majority, so that no other one can have been told that it is down; where
   * nothing is said it always does.
   */
  readonly leased?: (() => boolean) | undefined
  /**
   * On thread 0: whether another node keeps the names by now. It is known here before this thread is told, and before
   * any other node.
   */
  readonly isReplaced?: (() => boolean) | undefined
  /** How many threads the system has at a time, thread 0 included. Their numbers go on, as each is one life. */
  readonly threads: number
  /** How many numbers there have been: all below, of threads that live, are about to or are gone. */
  readonly lives: number
  /** Those that were gone when this thread began. */
  readonly past?: ReadonlySet<number>
  /** Milliseconds on a clock that only goes forward and is common to all threads; with a fraction. */
  now(): number
  /**
   * The same, after a look whether the machine has slept: what a lease is compared with. `now` does where nothing is
   * said.
   */
  awake?(): number
  /** Milliseconds since 1970, for people. */
  wall(): number
  /** In [0, 1). */
  random(): number
  wake(): void
  wakeAt(at: number): void
  /**
   * Sends `frame[0, length)`, which may be reused at once. A user frame is refused (false) when the way is at its
   * limit; a system frame never is. It is shown to the other thread with what else is sent in this slice, or microtask;
   * `alone` shows it at once, which is cheaper where code outside of any slice sends it and expects no answer. A user
   * frame that is `kept` waits its turn like any other, and is not refused.
   */
  post(to: number, frame: Uint8Array, length: number, system: boolean, alone?: boolean, kept?: boolean): boolean
  /**
   * The thread that takes the next actor: the least loaded. One that is gone, if all are and one of them is `awaited`.
   */
  place(): number
  /** An actor has started on a thread that `place` has given for it. */
  taken?(thread: number): void
  /**
   * The thread that is meant by the number of one that may be gone: the last to take its place, or about to. -1: there
   * has been no thread of that number.
   */
  current(thread: number): number
  /** Whether somebody is still to take the place of a thread that is gone. */
  awaited(thread: number): boolean
  /** A thread of another node is lost: what waits for it here comes back (`takeover.returned`). */
  forsake?(thread: number): void
  /**
   * Sends a word to a thread of a node that is gone: it comes back (`losses.bounced`) behind all that was sent there.
   * Where other nodes alone know that it is gone, the hub is told so with it.
   */
  bounce?(thread: number, ticket: number): void
  /** How many frames this thread has sent to one of another node. */
  sentTo?(thread: number): number
  /** Threads of other nodes may take user frames again. */
  room?(): void
  /** Where a thread of another node can connect to this one, and its key for that; undefined where it cannot. */
  path?(from: number): Promise<PathAnswer | undefined>
  /** Threads of other nodes that this one sends to by connections of its own, and by what: `unix`. */
  paths?(): Iterable<readonly [thread: number, scheme: string]>
  /** Whether frames of this thread's wait for room on their way; none do where nothing is said. */
  stalled?(): boolean
  /** Actors on this thread have become more or fewer by `change`. */
  hosts(change: number): void
  /** Shows other threads how many actors of this one have a `stopping` hook that has not ended. */
  publishHooks?(count: number): void
  /** ms of work that this thread has done, whoever's it was; waiting and spinning are none. */
  busy(): number
  /** How full this thread's heap is, from 0 to 1. */
  heap(): number
  /** ms that a turn costs besides what the clock says of it; 0.0002 where nothing is said. */
  readonly turnTime?: number
  emit(event: string, data: unknown): void
  /** Of a simulated thread: the time and names of code beside its actors, which has the machine's own otherwise. */
  readonly simulated?: SimulatedTime
  /** What is sent from here reaches nobody: a test looks at it. */
  readonly isProbe?: true
  /** Resolves when timers, sockets and other threads' frames have had their turn. */
  rest(): Promise<void>
  /** Whether they have been waiting for long. */
  overdue(): boolean
  /** Operations on channels between two questions whether they have; 64 where nothing is said. */
  readonly pace?: number
  /** Calls once nobody on this thread refers to the object any more; it may never call. */
  watch(object: object, gone: () => void): void
  /** Words that tell others which turn this thread is in (core/turns/current-turn.ts). */
  readonly turnWords?: Int32Array | undefined
  /**
   * Words that all threads share, for selects that wait on several (core/channels/claims.ts); which part of them is
   * this thread's.
   */
  readonly claims: Int32Array
  readonly seat: number
  /** Method names and protocols, numbered alike on all threads. */
  readonly methods: Symbols
  readonly protocols: Symbols
  readonly codec: FrameCodec
  /** Undefined on thread 0: what it has ends with the process. */
  readonly vault: Vault | undefined
  /** What a lost thread has left in its vault, as it was at some moment; each call reads anew. */
  vaultOf(thread: number): Iterable<VaultRecord>
  /** Forgets that: from then on another thread may write there. */
  emptyVault(thread: number): void
}

/** Where a thread can be reached by others; the key is good for one connection. */
export type PathAnswer = readonly [address: string, key: string, ...otherAddresses: string[]]

/** The clock, timers and ids of a simulation, for code that measures time by itself. */
export interface SimulatedTime {
  /** ms, from whenever. */
  now(): number
  /** Calls `run` in so many ms; what it gives prevents that. */
  after(ms: number, run: () => void): () => void
  /** Resolves in so many ms. Whoever called it is known to wait for that. */
  sleep(ms: number): Promise<void>
  /** A text that no other call has given in this simulation, and the same for the same seed. */
  id(): string
}

/** Memory that a thread alone writes, and that others read once it is lost, whatever it was doing then. */
export interface Vault {
  /**
   * Keeps `bytes[start, end)` as a record, in place of an earlier one (0: none), and gives its handle, which may be
   * another one now. 0 where there is no room: then the earlier one stays as it was.
   */
  put(record: number, kind: RecordKind, actor: ActorNumbers, bytes: Uint8Array, start: number, end: number): number
  drop(record: number): void
}

/**
 * source: where a behavior is found, for many births. birth: what it takes to spawn an actor again. state: its
 * checkpoint.
 */
export type RecordKind = 'source' | 'birth' | 'state'

export interface VaultRecord {
  readonly kind: RecordKind
  readonly handle: number
  /** The actor's address. */
  readonly home: number
  readonly birth: number
  readonly serial: number
  readonly protocol: number
  readonly bytes: Uint8Array
}

/** An append-only table of texts, common to all threads: equal texts have equal numbers. */
export interface Symbols {
  /** How many there are by now. */
  readonly length: number
  intern(text: string): number
  text(id: number): string
}

/** Where a value stands as msgpack. */
export interface Packed {
  bytes: Uint8Array
  start: number
  end: number
  /** For another node: how many sealed values are within each other in it, at most. */
  sealed?: number
}

export interface FrameCodec {
  /** The value as msgpack; valid until the next call. Throws NotSendable. */
  pack(value: unknown): Packed
  /** The same for other nodes; in a node only. */
  packWire(value: unknown): Packed
  decode(bytes: Uint8Array, start: number, end: number, to: unknown): unknown
  /** Names the first thing in a value that `pack` has taken, but that would arrive changed, such as a getter. */
  findLoss(value: unknown): string | undefined
  /** Of the value decoded last: an estimate of its memory, and how many instances of classes it holds. */
  readonly decoded: { readonly bytes: number; readonly kinds: number }
  /** Writes an object of short primitives whose shape recurs; gives the end, or -1 for any other object. */
  writeFlat(value: object, target: Uint8Array, at: number): number
  /** Writes such an object and gives the end, or else packs it. Either way it reads the object once, and first. */
  packInto(value: object, target: Uint8Array, at: number): number | Packed
  readFlat(bytes: Uint8Array, at: number): unknown
}

/** Limits that a system sets for all its actors; a behavior or a call may set its own. */
export interface Limits {
  /** ms an ask waits for its reply */
  askDeadline: number
  /** ms a turn may take */
  turnLimit: number
  /** messages in a mailbox */
  capacity: number
  /** bytes in a mailbox */
  bytes: number
  /** bytes that an actor's packed state may have when it moves, or in a checkpoint */
  snapshot: number
  /** bytes of a thread's vault */
  vault: number
}
export const defaultLimits: Limits = {
  askDeadline: 5_000,
  turnLimit: 30_000,
  capacity: 65_536,
  bytes: 16 * 1024 * 1024,
  snapshot: 256 * 1024 * 1024,
  vault: 1024 * 1024 * 1024,
}

export function assertNever(value: never): never {
  throw new Error(`unreachable: ${String(value)}`)
}

// The API that sees and mends a running cluster. `inspect(system)` implements it in the process, and `connect` over
// HTTP. It imports nothing of Node.js, so pages can load it.
//
// Invariants:
// - Arguments and results are plain JSON, and the same in both implementations.
// - Each action that is attempted appears in the log of the node that was asked.
import type { KeyTarget, MessageTarget, MoveRow, Target, Unanswered, ValueText, Views } from './views.ts'

export type * from './views.ts'

/** Sees and mends a cluster. Its methods reject with InspectError. */
export interface Inspector {
  /** Takes a view of the whole cluster: `await inspector.view('actors', { by: 'mailbox' })`. */
  view<N extends ViewName>(name: N, ...query: QueryArguments<N>): Promise<ViewResult<N>>
  /** Carries out an action: `await inspector.act('drain', { node: 'b' })`. */
  act<N extends ActionName>(name: N, input: ActionInput<N>): Promise<ActionResult<N>>
  /**
   * Yields the recent log lines of all nodes, and then new ones as they come, until `signal` aborts. Nodes record lines
   * only while the cluster has an inspector or a dashboard, and drop some under load.
   */
  logs(options?: LogOptions): AsyncIterable<LogLine>
}

/** The name of a view, such as `'actors'`. */
export type ViewName = keyof Views
/** The query that a view takes. */
export type ViewQuery<N extends ViewName> = Views[N]['query']
/** What a view returns. `ViewResult<'nodes'>['nodes'][number]` is the type of one row. */
export type ViewResult<N extends ViewName> = Views[N]['result']
/** The query of a view, which may be left out if it requires nothing. */
export type QueryArguments<N extends ViewName> =
  Record<string, never> extends ViewQuery<N> ? [query?: ViewQuery<N>] : [query: ViewQuery<N>]

/** Each action by its name, with its input and its result. Nodes are given by their names. */
export interface Actions {
  /** Moves all actors off a node, which takes no new ones until it restarts. It is drained only if `left` is empty. */
  drain: { input: { node: string }; result: Done & { moved: number; left: readonly { actor: string; why: string }[] } }
  /** Declares a node down, so that the others go on without it. If it still runs, its system closes. */
  down: { input: { node: string }; result: Done }
  /** Moves an actor to a node, to a thread of its node, or to a thread of another node. */
  move: { input: { target: Target; node?: string; thread?: number }; result: Done }
  /** Ends an actor at once, without waiting for its turn. Its waiting messages become dead letters. */
  end: { input: { target: Target }; result: Done }
  /** Calls a handler, and waits for the reply. `args` may use the tags of doors, such as `{ "$bigint": "1" }`. */
  call: { input: { target: Target; handler: string; args?: readonly unknown[] }; result: Done & { reply: ValueText } }
  /** Ends a group's replica on one node, and starts one on another. The same node twice gets a fresh replica. */
  replaceReplica: { input: { group: string; from: string; to: string }; result: Done }
  /**
   * Moves all replicas off a node, running or gone, and forgets it. With `detach` it returns at once, and goes on for as
   * long as you ask the view `move` every few seconds.
   */
  decommission: { input: { node: string; detach?: boolean }; result: ReplicasMoved }
  /** Evens out the replicas over the nodes. `detach` is as for `decommission`. */
  rebalanceReplicas: { input: { detach?: boolean }; result: ReplicasMoved }
  /** Gives up the groups that existed only on lost disks, such as that of `node`. */
  acceptLoss: { input: { node: string }; result: Done }
  /** Deletes a replicated group and its keys for good, on all nodes. */
  deleteReplicated: { input: { group: string }; result: Done }
  /**
   * For a cluster that has lost its majority for good: closes the system of `node`, which must be the one that answers,
   * and marks its disk. Its next start founds a new cluster from that disk alone.
   */
  recover: { input: { node: string }; result: Done }
  /** Takes a lock from the holder with `token`, or from all its holders. The next waiter gets a higher token. */
  breakLock: { input: { server: string; lock: string; token?: string }; result: Done }
  /** Lets a stuck run try again. */
  resume: { input: KeyTarget; result: Done }
  /** Cancels a run, which then undoes its steps. With `force` it ends at once and undoes nothing, even if it is stuck. */
  cancel: { input: KeyTarget & { force?: boolean }; result: Done }
  /** Sends a signal to a run. */
  signal: { input: KeyTarget & { name: string; value?: unknown }; result: Done }
  /** Retries the run `key`, or all that match `status` and `where`: by default the failed ones. Stuck ones are resumed. */
  retryRuns: {
    /** `force` lets a retry skip steps that a `catch` or `finally` may have taken back. */
    input: Actions['deleteRuns']['input'] & { force?: boolean }
    result: Actions['deleteRuns']['result']
  }
  /** Deletes the ended run `key`, or all that match, which needs a status. Stuck and queued ones are ended first. */
  deleteRuns: {
    input: { group: string; key?: string; status?: string; where?: string }
    /** `incomplete` says why some runs that match may be left. */
    result: Done & { count: number; incomplete: string | null }
  }
  /** Tries a failing message again at once. */
  retry: { input: MessageTarget; result: Done }
  /**
   * Deletes a failing message between two attempts. A recurring reminder skips to its next time. With `force`, deletes
   * any stored message without its actor: a recurring reminder then ends, and a running attempt may still take effect.
   */
  discard: { input: MessageTarget & { force?: boolean }; result: Done }
  /** Writes a backup into a new folder, on the machine of the node that answers. Only with `partial` may it lack data. */
  backup: { input: { folder: string; partial?: boolean }; result: Done }
}
export interface Done {
  /** What has happened, in a sentence for the operator. */
  readonly message: string
}
export interface ReplicasMoved extends Done {
  readonly move: MoveRow
}
/** The name of an action, such as `'drain'`. */
export type ActionName = keyof Actions
/** The input that an action takes. */
export type ActionInput<N extends ActionName> = Readonly<Actions[N]['input']>
/** What an action returns. */
export type ActionResult<N extends ActionName> = Readonly<Actions[N]['result']>

/** The options of `inspector.logs`. */
export interface LogOptions {
  /** With `false`, yields the recent lines and ends. @default true */
  readonly follow?: boolean
  readonly signal?: AbortSignal
}
/** A line that `inspector.logs` yields. */
export interface LogLine {
  readonly at: number
  readonly node: string
  /**
   * `'event'`: another event of the system, such as a lost thread. `'action'`: an operator's action. `'gap'`: lines
   * were left out, because they came too fast or a node did not answer.
   */
  readonly kind: 'log' | 'fault' | 'deadLetter' | 'event' | 'action' | 'gap'
  readonly level: 'info' | 'warn' | 'error'
  /** The actor that the line is about. */
  readonly actor: { readonly label: string; readonly target: Target } | null
  readonly handler: string | null
  readonly text: string
  /** A fault's stack; or the data of a log line, if state may be shown. */
  readonly detail: string | null
}

/** The HTTP status of each error code. `'unreachable'` arises in the client. */
export const STATUS_OF_ERROR = {
  'bad-request': 400,
  unauthorized: 401,
  /** Actions are not allowed, or the request's Host or Origin is not. */
  forbidden: 403,
  'not-found': 404,
  /** The action was attempted, and has failed. */
  failed: 409,
  'too-large': 413,
  /** The node that has to act does not answer. The action may still take effect. */
  unanswered: 504,
  unreachable: 502,
} as const
/**
 * The `code` of an InspectError. `'failed'` means that an action was tried and has failed. After `'unanswered'`, it may
 * still have taken effect. The others are `'bad-request'`, `'too-large'`, `'unauthorized'`, `'forbidden'`,
 * `'not-found'` and `'unreachable'`.
 */
export type InspectErrorCode = keyof typeof STATUS_OF_ERROR

/** An inspector could not take a view or carry out an action. */
export class InspectError extends Error {
  override readonly name = 'InspectError'
  readonly code: InspectErrorCode
  constructor(code: InspectErrorCode, message: string, options?: ErrorOptions) {
    super(message, options)
    this.code = code
  }
}

/** Describes a silent node, thread or store in a few words, the same on the page and in the terminal. */
export function describeUnanswered({ node, thread, why, detail }: Unanswered): string {
  if (why === 'store') return `node ${node} could not read the store: ${detail}`
  return `${describePlace(node, thread)} did not answer: ${detail}`
}
/** Names a node, or one of its threads. */
export function describePlace(node: string, thread: number | null): string {
  return thread === null ? `node ${node}` : `${thread === 0 ? 'the main thread' : `thread ${thread}`} of node ${node}`
}

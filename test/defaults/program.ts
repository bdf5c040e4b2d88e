// A generated program as data: the actors that it spawns, and the steps that its main program takes in order.

export interface Program {
  readonly seed: number
  /** 0 runs one process without a cluster. */
  readonly nodes: number
  readonly actors: readonly Actor[]
  readonly steps: readonly Step[]
  /** How node `a` ends, right after the last step. In a cluster, the other nodes close after it. */
  readonly end: 'close' | 'leave' | 'sigterm'
}

export interface Actor {
  readonly name: string
  readonly host: 'plain' | 'sharded' | 'persistent'
  /** True if its `started` hook sets an interval and follows the publisher. */
  readonly hasStartedHook: boolean
}

/** What a handler does. All but `throw`, `reject`, `refuse`, `askFailingChild` and `hang` then count the call. */
export type Work =
  | { readonly do: 'count' | 'throw' | 'reject' | 'refuse' | 'askFailingChild' | 'hang' | 'follow' }
  | { readonly do: 'sleep' | 'after' | 'pipe' | 'tellChild'; readonly ms: number }

export type Step =
  | { readonly do: 'tell'; readonly actor: string; readonly work: Work; readonly times: number }
  | { readonly do: 'ask'; readonly actor: string; readonly work: Work }
  | { readonly do: 'askEachOther'; readonly actor: string; readonly other: string }
  | { readonly do: 'stop'; readonly actor: string; readonly isAwaited: boolean }
  /** Without a node, the actor goes to a thread of node `a`. A move is never awaited. */
  | { readonly do: 'move'; readonly actor: string; readonly node: string | undefined; readonly thread: number }
  | { readonly do: 'join' | 'leave'; readonly node: string; readonly isAwaited: boolean }
  | { readonly do: 'block'; readonly node: string; readonly ms: number }
  | { readonly do: 'emit' }
  | { readonly do: 'sleep'; readonly ms: number }

export type StepOf<Kind extends Step['do']> = Step & { readonly do: Kind }

export const PUBLISHER = 'publisher'
/** The interval that a `started` hook sets. */
export const TICK_MS = 1_000
/** Longer than the default limit of a turn. */
export const HANG_MS = 31_000

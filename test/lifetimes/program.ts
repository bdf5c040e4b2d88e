// A random program as data, and its printed form. generate.ts makes one, and execute.ts runs it.

export type LockKind = 'mutex' | 'semaphore' | 'read' | 'write'
export const SEMAPHORE_PERMITS = 2
/** A thread of a node. The node is empty in a program of one process. */
export type Location = readonly [node: string, thread: number]
/** `reading` is both cancellable and readonly, so its turns overlap. */
export type Handler = 'plain' | 'cancellable' | 'reading'

type Operation =
  /** `sleep` is `ctx.sleep`, `fetch` is I/O that takes `ctx.signal`, and `io` cannot be interrupted. */
  | { do: 'sleep' | 'fetch' | 'io'; ms: number }
  /** The main program feeds the channel that `receive` and `select` read, and collects what `send` sends. */
  | { do: 'receive' | 'select' | 'send' | 'throw' | 'pipe' | 'shield' }
  | { do: 'lock'; kind: LockKind; form: 'using' | 'acquire' }
  /** Runs `body`, and then cleans up, whether that has failed or not. */
  | { do: 'finally'; cleanup: 'send' | 'sleep' | 'lock'; isShielded: boolean }
  /** With `isShared`, the turns of an actor await one promise, as with a cache. */
  | { do: 'ask'; actor: number; handler: Handler; abortAfter?: number; isShared?: true }
  /** Reads a streamed reply to its end. It comes from `produce`, or from a goroutine with a plain channel. */
  | { do: 'stream'; actor: number; rows: number; ms: number; isProduced: boolean }
  /** Reads a producer that sends one row before `body` and one after it. With `hidesStop`, it returns if it is stopped. */
  | { do: 'produce'; on?: Location; hidesStop: boolean; readerBreaks: boolean }
  /** Starts a supervised job, under a name of its own or in its actor's one queue, and does not wait for it. */
  | { do: 'job'; isQueued: boolean }
  | { do: 'go'; on?: Location; isAwaited: boolean; stopAfter?: number }
  /** Each step of `body` is a `member`. */
  | { do: 'goAll'; on?: Location; limit?: number; abortAfter?: number }
  | { do: 'member' }
  /** A service that repeats `body` until its signal aborts. Between two jobs it sleeps, or waits for a value. */
  | { do: 'worker'; idle: number | 'receive'; isBegunByHandler?: true }
  /** A job that `started` begins. */
  | { do: 'once' }
  /** `started` acquires a lock for the state. */
  | { do: 'keep'; kind: LockKind; hasOwner?: true }
  | { do: 'crash' | 'stop'; actor: number }
  | { do: 'move'; actor: number; to: Location; deadline: number }
  | { do: 'join' | 'close'; node: string }
  | { do: 'drain' | 'leave'; node: string; deadline: number }
  | { do: 'upgrade'; node: string; deadline: number; isUnrelated: boolean }
  /** Spawns the actor, which runs `body` in its `started` hook. Without `on`, it is the key of a sharded group. */
  | { do: 'spawn'; actor: number; on?: Location; hasStopping: boolean }
  /** The main program runs `body` at this time, beside its other steps. */
  | { do: 'at'; ms: number }

export type Step = Operation & { body?: Step[] }
export type StepOf<Kind extends Step['do']> = Step & { do: Kind }

export interface Program {
  readonly seed: number
  /** With 0, the program is one process, and no cluster. */
  readonly nodes: number
  readonly capacity: number
  readonly body: Step[]
}

export const flatten = (steps: readonly Step[] = []): Step[] => steps.flatMap(step => [step, ...flatten(step.body)])

/** Prints one step a line. Violations name steps by these line numbers. */
export function print({ seed, nodes, capacity, body }: Program): string {
  const lines = [`seed ${seed}: ${nodes === 0 ? 'one process' : `${nodes} nodes`}, channels of capacity ${capacity}`]
  const add = ({ do: kind, body: inner, ...options }: Step, depth: number): void => {
    const shown = Object.entries(options)
      .filter(([, value]) => value !== false && value !== '')
      .map(([key, value]) => (value === true ? key : `${key}=${[value].flat().join('/')}`))
    lines.push(`${String(lines.length).padStart(3)}  ${'  '.repeat(depth)}${[kind, ...shown].join(' ')}`)
    for (const step of inner ?? []) add(step, depth + 1)
  }
  for (const step of body) add(step, 0)
  return lines.join('\n')
}

/** Removes each step without which the program still fails. */
export async function shrink(program: Program, fails: (smaller: Program) => Promise<boolean>): Promise<Program> {
  const smaller = structuredClone(program)
  const isNeeded = (step: Step): boolean =>
    step.do === 'spawn' && flatten(smaller.body).some(one => one !== step && 'actor' in one && one.actor === step.actor)
  const prune = async (steps: Step[]): Promise<void> => {
    for (let index = steps.length - 1; index >= 0; index--) {
      const step = steps.splice(index, 1)[0]!
      if (isNeeded(step) || !(await fails(smaller))) steps.splice(index, 0, step)
    }
    for (const { body = [] } of steps) await prune(body)
  }
  await prune(smaller.body)
  return smaller
}

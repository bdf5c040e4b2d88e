// Generates a program from a seed: a few actors, trees of work that the main program begins, and disturbances.
//
// Invariants:
// - No program deadlocks. Actors and locks have one order, and code waits only for those after the last that it holds.
// - Each program uses a random half of the kinds of steps. With all at once, any failure would have an excuse.
import { hash } from 'node:crypto'
import type { Location, LockKind, Program, Step } from './program.ts'

/** Where a step runs, which decides what it may do. */
interface Position {
  readonly in: 'main' | 'turn' | 'pipe' | 'goroutine'
  readonly depth: number
  /** True below a handler, unless a goroutine of `started` has asked it. A worker would fill the queue for ever. */
  readonly mayStartJobs?: boolean
  /** The actors, by number, and the locks that it may wait for, in order. */
  readonly free: readonly (number | 'mutex' | 'semaphore' | 'write')[]
}

const WAITS = ['io', 'fetch', 'receive', 'select', 'send'] as const
const OF_ACTORS = [...WAITS, 'throw', 'lock', 'ask', 'go', 'goAll', 'shield', 'shield', 'job', 'produce'] as const
const KINDS = {
  main: ['ask', 'ask', 'ask', 'go', 'goAll', 'stream', 'produce'],
  turn: [...OF_ACTORS, 'ask', 'pipe', 'pipe', 'job', 'job'],
  pipe: ['io', 'receive', 'send', 'throw', 'lock', 'ask'],
  goroutine: [...OF_ACTORS, 'sleep', 'finally', 'finally', 'stream'],
} as const
/** The features that every program may use. */
const COMMON_FEATURES = ['io', 'sleep', 'ask', 'shield', 'job', 'fetch', 'once', 'worker']
const MAX_DEPTH = 4
/** Work and disturbances begin within one of these times. The short one makes them meet often. */
const WINDOWS_MS = [
  { work: 250, disturbances: 1_000 },
  { work: 250, disturbances: 1_000 },
  { work: 1_000, disturbances: 2_000 },
]

export function generate(seed: number): Program {
  return new ProgramGenerator(seed).program()
}

class ProgramGenerator {
  readonly #seed: number
  #counter: number
  readonly #features = new Map(COMMON_FEATURES.map(feature => [feature, true]))
  readonly #nodes: string[]
  readonly #actors: number[]
  readonly #order: Position['free']

  constructor(seed: number) {
    this.#seed = seed
    this.#counter = scramble(seed)
    this.#nodes = this.#pick([[], [], [], ['a', 'b'], ['a', 'b'], ['a', 'b', 'c']])
    this.#actors = this.#some(1, 3, actor => actor)
    const unordered = [...this.#actors, 'mutex', 'semaphore', 'write'] as const
    const ranks = new Map(unordered.map(resource => [resource, resource === 0 ? -1 : this.#below(1_000)]))
    this.#order = unordered.toSorted((a, b) => ranks.get(a)! - ranks.get(b)!)
  }

  program(): Program {
    const spawns = this.#order
      .filter(one => typeof one === 'number')
      .map(actor => this.#spawn(actor))
      .toReversed()
    const window = this.#pick(WINDOWS_MS)
    const work = this.#some(1, 4, () => this.#work(this.#below(window.work))).flat()
    const disturbances = this.#some(1, 3, () => ({
      ms: this.#below(window.disturbances),
      body: [this.#disturbance()],
    }))
    const timed = [...work, ...disturbances].toSorted((a, b) => a.ms - b.ms).map((one): Step => ({ do: 'at', ...one }))
    const [nodes, capacity] = [this.#nodes.length, this.#pick([0, 1, 4])]
    return { seed: this.#seed, nodes, capacity, body: [...spawns, ...timed] }
  }

  #spawn(actor: number): Step {
    const free = this.#after(this.#order, actor)
    const job = (): Step[] => this.#body({ in: 'goroutine', depth: MAX_DEPTH - 2, free, mayStartJobs: false })
    const body: Step[] = []
    if (this.#oneIn(3))
      body.push({
        do: 'keep',
        kind: this.#pick<LockKind>(['mutex', 'semaphore', 'read', 'write']),
        ...(this.#oneIn(4) && { hasOwner: true }),
      })
    if (this.#sometimes('once')) body.push({ do: 'once', body: job() })
    if (this.#sometimes('worker'))
      body.push({
        do: 'worker',
        idle: this.#pick([700, 60_000, 'receive']),
        ...(this.#oneIn(3) && { isBegunByHandler: true }),
        body: this.#oneIn(2) ? [{ do: 'shield', body: job() }] : job(),
      })
    const isKey = this.#nodes.length > 0 && actor === 0 && this.#oneIn(4)
    return { do: 'spawn', actor, ...(!isKey && { on: this.#location() }), hasStopping: !isKey && this.#oneIn(3), body }
  }

  /** An ask that is aborted may have a twin, whose caller keeps waiting. */
  #work(ms: number): { ms: number; body: Step[] }[] {
    const step = this.#step({ in: 'main', depth: 0, free: this.#order })
    if (step.do !== 'ask' || step.abortAfter === undefined || this.#oneIn(2)) return [{ ms, body: [step] }]
    const { abortAfter: _, ...twin } = structuredClone(step)
    return [
      { ms, body: [step] },
      { ms: ms + 10, body: [twin] },
    ]
  }

  #body(position: Position): Step[] {
    return this.#some(1, position.depth < 2 ? 3 : 2, () => this.#step(position))
  }
  #step(position: Position): Step {
    for (;;) {
      const kind = this.#pick(KINDS[position.in])
      const step = this.#has(kind) ? this.#tryStep(kind, position) : undefined
      if (step !== undefined) return step
    }
  }
  #tryStep(kind: (typeof KINDS)[Position['in']][number], position: Position): Step | undefined {
    const { depth, free } = position
    if (kind === 'io' || kind === 'sleep' || kind === 'fetch') return { do: kind, ms: this.#duration() }
    if (kind === 'receive' || kind === 'select' || kind === 'send' || kind === 'throw') return { do: kind }
    if (depth >= MAX_DEPTH || free.length === 0) return undefined
    const body = (inner: Partial<Position>): Step[] => this.#body({ ...position, depth: depth + 1, ...inner })
    const candidates = free.filter(one => (typeof one === 'string') === (kind === 'lock'))
    const resource = this.#pick(candidates.length > 0 ? candidates.slice(0, 2) : free)
    const rest = this.#after(free, resource)
    const on = this.#oneIn(2) && { on: this.#location() }
    const abort = (depth === 0 ? this.#oneIn(2) : this.#sometimes('aborts')) && { abortAfter: this.#below(600) }
    switch (kind) {
      case 'pipe':
        return { do: kind, body: body({ in: 'pipe' }) }
      case 'shield':
        return { do: kind, body: body({}) }
      case 'job':
        return !position.mayStartJobs
          ? undefined
          : { do: kind, isQueued: !this.#oneIn(4), body: body({ in: 'goroutine' }) }
      case 'produce': {
        const [hidesStop, readerBreaks] = [this.#oneIn(2), this.#oneIn(4)]
        return { do: kind, ...on, hidesStop, readerBreaks, body: body({ in: 'goroutine' }) }
      }
      case 'finally':
        return { do: kind, cleanup: this.#pick(['send', 'sleep', 'lock']), isShielded: this.#oneIn(2), body: body({}) }
      case 'lock': {
        if (typeof resource === 'number') return undefined
        const lock = resource === 'write' && this.#oneIn(2) ? 'read' : resource
        return { do: kind, kind: lock, form: this.#pick(['using', 'acquire']), body: body({ free: rest }) }
      }
      case 'ask': {
        if (typeof resource !== 'number') return undefined
        const handler = this.#pick(['plain', 'cancellable', 'reading'])
        const options = position.in === 'turn' && this.#oneIn(2) ? { isShared: true as const } : abort
        const turn = body({ in: 'turn', free: rest, mayStartJobs: position.mayStartJobs ?? true })
        return { do: kind, actor: resource, handler, ...options, body: turn }
      }
      case 'stream':
        if (typeof resource !== 'number') return undefined
        return { do: kind, actor: resource, rows: 3, ms: this.#duration(), isProduced: this.#oneIn(2) }
      case 'go': {
        const stop = this.#sometimes('stops') && { stopAfter: this.#below(600) }
        return { do: kind, ...on, isAwaited: !stop && this.#oneIn(2), ...stop, body: body({ in: 'goroutine' }) }
      }
      case 'goAll': {
        const members = this.#some(2, 3, (): Step => ({
          do: 'member',
          body: body({ in: 'goroutine', depth: depth + 2 }),
        }))
        return { do: kind, ...on, ...(this.#oneIn(4) && { limit: 1 + this.#below(2) }), ...abort, body: members }
      }
      default:
        return kind satisfies never
    }
  }

  /** Node `a` runs the main program, so it never ends. */
  #disturbance(): Step {
    const ofNodes = this.#nodes.length > 0 ? (['join', 'drain', 'leave', 'leave', 'leave', 'close'] as const) : []
    const kind = this.#pick(['crash', 'crash', 'stop', 'move', 'move', 'upgrade', ...ofNodes])
    const actor = this.#pick(this.#actors)
    const deadline = this.#pick([2_000, 20_000, 20_000])
    if (kind === 'crash' || kind === 'stop') return { do: kind, actor }
    if (kind === 'move') return { do: kind, actor, to: this.#location(), deadline }
    if (kind === 'upgrade') return { do: kind, node: this.#location()[0], deadline, isUnrelated: this.#oneIn(3) }
    if (kind === 'join') return { do: kind, node: 'd' }
    const node = this.#pick(this.#nodes.slice(1))
    return kind === 'close' ? { do: kind, node } : { do: kind, node, deadline }
  }

  #location(): Location {
    return this.#nodes.length === 0 ? ['', this.#below(3)] : [this.#pick([...this.#nodes, 'b']), this.#below(2)]
  }
  #duration(): number {
    return this.#pick([0, 20, 300, 900, 900])
  }
  #after(resources: Position['free'], held: Position['free'][number]): Position['free'] {
    return resources.slice(resources.indexOf(held) + 1)
  }

  /** Decides once for the whole program whether it uses a feature. */
  #has(feature: string): boolean {
    if (!this.#features.has(feature)) this.#features.set(feature, this.#oneIn(2))
    return this.#features.get(feature)!
  }
  #sometimes(feature: string): boolean {
    return this.#has(feature) && this.#oneIn(2)
  }
  #some<T>(min: number, max: number, make: (index: number) => T): T[] {
    return Array.from({ length: min + this.#below(max - min + 1) }, (_, index) => make(index))
  }
  #pick<const T>(choices: readonly T[]): T {
    return choices[this.#below(choices.length)]!
  }
  #oneIn(count: number): boolean {
    return this.#below(count) === 0
  }
  #below(limit: number): number {
    return scramble(++this.#counter) % limit
  }
}

const scramble = (value: number): number => Number.parseInt(hash('sha1', String(value)).slice(0, 12), 16)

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

const KINDS = {
  main: ['ask', 'ask', 'go', 'goAll', 'stream'],
  turn: ['io', 'fetch', 'receive', 'select', 'send', 'throw', 'lock', 'ask', 'ask', 'go', 'goAll', 'pipe', 'pipe'],
  pipe: ['io', 'receive', 'send', 'throw', 'lock', 'ask'],
  goroutine: [
    'io',
    'sleep',
    'fetch',
    'receive',
    'select',
    'send',
    'throw',
    'lock',
    'finally',
    'ask',
    'go',
    'goAll',
    'stream',
  ],
} as const
const EXPLICIT_KINDS = {
  main: [...KINDS.main, 'ask', 'produce'],
  turn: [...KINDS.turn, 'shield', 'shield', 'job', 'job', 'job', 'produce'],
  pipe: KINDS.pipe,
  goroutine: [...KINDS.goroutine, 'shield', 'shield', 'job', 'produce'],
} as const
const MAX_DEPTH = 4
/** Work and disturbances begin within this time. */
const WINDOW_MS = 2_000

/** `unnamed` programs run on 0.5.0, and `named` ones on 0.6.0. `explicit` ones have shields, kinds and producers. */
export const STYLES = ['unnamed', 'named', 'explicit'] as const
export type Style = (typeof STYLES)[number]

export function generate(seed: number, style: Style): Program {
  return new ProgramGenerator(seed, style).program()
}

class ProgramGenerator {
  readonly #seed: number
  readonly #isExplicit: boolean
  #counter: number
  readonly #features = new Map<string, boolean>([
    ['io', true],
    ['sleep', true],
    ['ask', true],
  ])
  readonly #nodes: string[]
  readonly #actors: number[]
  readonly #order: Position['free']

  constructor(seed: number, style: Style) {
    this.#isExplicit = style === 'explicit'
    this.#seed = seed
    this.#counter = scramble(seed)
    this.#features.set('names', this.#oneIn(2) && style === 'named')
    if (this.#isExplicit)
      for (const feature of ['shield', 'job', 'fetch', 'once', 'worker']) this.#features.set(feature, true)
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
    const work = this.#some(1, 4, () => this.#work()).flat()
    const disturbances = this.#some(this.#isExplicit ? 1 : 0, 3, () => ({
      ms: this.#below(this.#isExplicit ? WINDOW_MS / 2 : WINDOW_MS),
      body: [this.#disturbance()],
    }))
    const timed = [...work, ...disturbances].toSorted((a, b) => a.ms - b.ms).map((one): Step => ({ do: 'at', ...one }))
    const [nodes, capacity] = [this.#nodes.length, this.#pick([0, 1, 4])]
    return { seed: this.#seed, nodes, capacity, isExplicit: this.#isExplicit, body: [...spawns, ...timed] }
  }

  #spawn(actor: number): Step {
    const free = this.#after(this.#order, actor)
    const job = (): Step[] =>
      this.#body({ in: 'goroutine', depth: MAX_DEPTH - (this.#isExplicit ? 2 : 1), free, mayStartJobs: false })
    const named = <T>(...forms: T[]): T | false => {
      const form = this.#pick(forms)
      return (this.#isExplicit || (!this.#oneIn(4) && this.#has('names'))) && form
    }
    const body: Step[] = []
    if (this.#oneIn(3))
      body.push({
        do: 'keep',
        kind: this.#pick<LockKind>(['mutex', 'semaphore', 'read', 'write']),
        ...(this.#oneIn(4) && { hasOwner: true }),
      })
    if (this.#sometimes('once')) body.push({ do: 'once', ...named({ isNamed: true }), body: job() })
    if (this.#sometimes('worker'))
      body.push({
        do: 'worker',
        idle: this.#pick([700, 60_000, 'receive']),
        ...named<object>(
          { isNamed: true },
          { isNamed: true, restarts: true },
          { isNamed: true, isBegunByHandler: true },
        ),
        body: this.#isExplicit && this.#oneIn(2) ? [{ do: 'shield', body: job() }] : job(),
      })
    const isKey = this.#nodes.length > 0 && actor === 0 && this.#oneIn(4)
    return { do: 'spawn', actor, ...(!isKey && { on: this.#location() }), hasStopping: !isKey && this.#oneIn(3), body }
  }

  /** An ask that is aborted may have a twin, whose caller keeps waiting. */
  #work(): { ms: number; body: Step[] }[] {
    const ms = this.#below(WINDOW_MS / (this.#isExplicit ? 8 : 2))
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
      const kind = this.#pick((this.#isExplicit ? EXPLICIT_KINDS : KINDS)[position.in])
      const step = this.#has(kind) ? this.#tryStep(kind, position) : undefined
      if (step !== undefined) return step
    }
  }
  #tryStep(kind: (typeof EXPLICIT_KINDS)[Position['in']][number], position: Position): Step | undefined {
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
        return { do: kind, cleanup: this.#pick(['send', 'sleep', 'lock']), body: body({}) }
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
        return typeof resource === 'number' ? { do: kind, actor: resource, rows: 3, ms: this.#duration() } : undefined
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

// Generates a service of two to four stages from a seed, with its disturbances and the shutdown that ends it.
//
// Invariant: each program is written as the manual allows, so no loss, warning or stall has an excuse.
import { hash } from 'node:crypto'
import type { Location } from '../program.ts'

export interface Stage {
  /** A `batch` holds up to three jobs, and passes them on when it is full or its input ends. */
  readonly kind: 'map' | 'batch'
  /** Whether the stage passes `ctx.signal` to its loop. The first always does. */
  readonly usesSignal: boolean
  readonly isShielded: boolean
  /** How long the stage works on a job. */
  readonly ms: number
  readonly prefetch: number
  /** The capacity of the channel to the next stage. */
  readonly capacity: number
  /** The thread that runs the stage, on the service's node or on the first node, which never leaves. */
  readonly on?: Location | undefined
  /** If set, the stage reads the parts of each job from a new producer, which uses its signal in this way. */
  readonly parts?: 'returns at its signal' | 'throws at its signal' | undefined
}
export type Disturbance =
  | { readonly do: 'move'; readonly to: Location }
  | { readonly do: 'leave' | 'upgrade'; readonly node: string }

export interface Pipeline {
  readonly seed: number
  /** The number of nodes. With 0, the program is one process, and no cluster. */
  readonly nodes: number
  /** With `produce`, the service itself is the last stage. With `goAll`, each stage is a member. */
  readonly form: 'produce' | 'goAll'
  /** With `produce`: whether each stage starts the one before it. Otherwise the service starts them all. */
  readonly isNested: boolean
  /** Whether the stages of `goAll` close their channels. If not, each passes its signal. */
  readonly closes: boolean
  /** What fills the channel that the service gets as its argument. */
  readonly feed: 'channel' | 'producer'
  readonly stages: Stage[]
  /** A producer of ticks, over which the last stage selects too. */
  readonly ticker?: 'uses its signal' | 'ignores its signal' | undefined
  /** Who calls the archive, an actor whose service does its writing. */
  readonly callers: ('jobs' | 'step' | 'hook that asks' | 'hook that tells' | 'hook that sends')[]
  /** Each disturbance comes `afterMs` after the one before. */
  readonly disturbances: (Disturbance & { readonly afterMs: number })[]
  /** Whether SIGTERM comes while jobs are left. */
  readonly endsEarly: boolean
}

export function generatePipeline(seed: number): Pipeline {
  let draws = 0
  const below = (limit: number): number => Number.parseInt(hash('sha1', `${seed} ${draws++}`).slice(0, 12), 16) % limit
  const pick = <const T>(...choices: T[]): T => choices[below(choices.length)]!
  const names = pick<string[]>([], [], [], ['a'], ['a', 'b'], ['a', 'b'], ['a', 'b', 'c'])
  const [form, closes] = [pick('produce', 'goAll'), pick(true, false)]
  const hasSignalsOnly = form === 'goAll' && !closes
  const ticker = form === 'produce' ? pick(undefined, undefined, 'uses its signal', 'ignores its signal') : undefined
  const isNested = form === 'produce' && pick(true, false)
  const count = 2 + below(3)
  const firstWithoutSignal = 1 + below(count)
  const stages = Array.from({ length: count }, (_, index): Stage => {
    const [isFirst, isLast] = [index === 0, index === count - 1]
    const kind = isFirst || hasSignalsOnly || (isLast && ticker) ? 'map' : pick('map', 'map', 'batch')
    const isService = isLast && form === 'produce'
    const usesSignal =
      index < firstWithoutSignal || hasSignalsOnly || isService || isNested || (form === 'produce' && pick(true, false))
    const ms = pick(0, 0, 20, 100, 300)
    const on: Location | undefined = isService || pick(true, false) ? undefined : [pick('', names[0] ?? ''), below(2)]
    return {
      kind,
      usesSignal,
      isShielded: pick(true, hasSignalsOnly),
      ms,
      prefetch: pick(0, 0, 4),
      capacity: pick(0, 1, 4, 16),
      on,
      parts: pick(undefined, undefined, undefined, 'returns at its signal', 'throws at its signal'),
    }
  })
  // Go's form: only the source has a signal. The seed decides, so that the other choices of known seeds stay.
  if (form === 'produce' && ticker === undefined && stages[0]!.on === undefined && !isNested && seed % 2 === 0)
    stages.push({ ...stages.pop()!, usesSignal: false })
  const location = (): Location => (names.length === 0 ? ['', below(3)] : [pick(...names), below(2)])
  const disturbances = Array.from({ length: 1 + below(4) }, () => {
    const kind = pick('move', 'move', 'move', 'upgrade', names.length > 1 ? 'leave' : 'move')
    const node = kind === 'leave' ? pick(...names.slice(1)) : location()[0]
    return {
      afterMs: pick(0, 30, 400) + below(400),
      ...(kind === 'move' ? { do: kind, to: location() } : { do: kind, node }),
    }
  })
  const hook = pick('hook that asks', 'hook that tells', 'hook that sends')
  const callers = (['jobs', 'step', hook] as const).filter(() => pick(true, false))
  const [feed, endsEarly] = [pick('channel', 'producer'), pick(true, false)]
  return {
    seed,
    nodes: names.length,
    form,
    isNested,
    closes,
    feed,
    stages,
    ticker,
    callers,
    disturbances,
    endsEarly,
  }
}

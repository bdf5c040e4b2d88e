// Knows which goroutines an actor's `started` hook has begun. They outlive a move, after which that hook runs again.
//
// Invariants:
// - Each is listed among the actor's `origins`, which move with it, until it ends or the actor moves without it.
// - One is stopped only if the hook has begun it again with equal arguments, and nobody has taken its result or its
//   mailbox. Any other may have work of its own, so it gets only a warning.
import type { Address } from '../actors/address.ts'
import { layersIn } from '../behaviors/traits.ts'
import type { Cell } from '../turns/cell.ts'
import { argumentText } from './argument-text.ts'
import { threadOf } from './thread.ts'

/** How long a goroutine may run beside its successor. It exceeds the time that a stopped one has to clean up. */
const MAX_OVERLAP_MS = 10_000
const LABEL_PREFIX = '~goroutine '

const labelOf = ({ id }: Address): string => LABEL_PREFIX + id

export function noteStartedGoroutine(cell: Cell, goroutine: Address, args: unknown[], outcome: Promise<unknown>): void {
  const origins = (cell.ensureExtra().origins ??= new Map())
  const label = labelOf(goroutine)
  const forget = (): void => void origins.delete(label)
  const text = argumentText([goroutine.protocol.name, ...args])
  origins.set(label, text === undefined ? 'started' : `started as ${text}`)
  outcome.then(forget, forget)
}

/** Keeps a goroutine from being replaced, because somebody has taken its result or its mailbox. */
export function noteTaskInUse(cell: Cell, goroutine: Address): void {
  if (isStartedGoroutine(cell, goroutine)) cell.extra!.origins!.set(labelOf(goroutine), 'started')
}

export function isStartedGoroutine({ extra }: Cell, child: Address): boolean {
  return extra?.origins?.has(labelOf(child)) === true
}

/** True if the goroutine's actor is still here, and its `started` has begun it beside work that ends with `ctx`. */
export function endsWithContext(goroutine: Cell): boolean {
  const { directory, routes } = threadOf(goroutine)
  const extra = goroutine.parent && directory.at(routes.of(goroutine.parent))?.extra
  return extra?.underWay?.isBegunByStarted === true && extra.origins?.has(labelOf(goroutine.address)) === true
}

/** Called before `started` runs again. Call the result after it, to deal with the goroutines that it has doubled. */
export function watchForDoubles(cell: Cell): (() => void) | undefined {
  const origins = cell.extra!.origins!
  const earlier = new Set(startedGoroutines(cell).map(labelOf))
  for (const label of origins.keys()) if (label.startsWith(LABEL_PREFIX) && !earlier.has(label)) origins.delete(label)
  if (earlier.size === 0) return undefined
  return () => {
    stopReplaced(cell, earlier)
    warnOfDoubles(cell, earlier)
  }
}

/** Stops one earlier goroutine for each equal one that is new. */
function stopReplaced(cell: Cell, earlier: ReadonlySet<string>): void {
  const { origins } = cell.extra!
  for (const [origin, equal] of Map.groupBy(startedGoroutines(cell), goroutine => origins!.get(labelOf(goroutine)))) {
    if (origin === 'started') continue
    const old = equal.filter(goroutine => earlier.has(labelOf(goroutine)))
    for (const goroutine of old.slice(0, equal.length - old.length)) {
      origins!.delete(labelOf(goroutine))
      void threadOf(cell).stop(goroutine, false)
    }
  }
}

function warnOfDoubles(cell: Cell, earlier: ReadonlySet<string>): void {
  const core = threadOf(cell)
  core.later(MAX_OVERLAP_MS, () => {
    if (cell.status !== 'running') return
    for (const [name, all] of Map.groupBy(startedGoroutines(cell), ({ protocol }) => protocol.name)) {
      const old = all.filter(goroutine => earlier.has(labelOf(goroutine)))
      if (old.length === 0 || old.length === all.length) continue
      const what = `the goroutine '${name}' of '${layersIn(cell.address.protocol).at(-1)!.name}' runs twice`
      core.stateChecks.warnOnce(
        cell,
        `${what}, as started() runs again after a move; stop its task when ctx.signal aborts`,
      )
    }
  })
}

export function startedGoroutines(cell: Cell): Address[] {
  const { extra } = cell
  const children = [...extra!.children().map(({ address }) => address), ...(extra!.remoteChildren?.values() ?? [])]
  return children.filter(child => isStartedGoroutine(cell, child))
}

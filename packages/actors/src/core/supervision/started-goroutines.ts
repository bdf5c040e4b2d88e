// Knows which goroutines an actor's `started` hook has begun. They outlive a move, after which that hook runs again.
//
// Invariant: each is listed among the actor's `origins`, which move with it, until it ends or the actor moves without it.
import type { Address } from '../actors/address.ts'
import { layersIn } from '../behaviors/traits.ts'
import type { Cell } from '../turns/cell.ts'
import { threadOf } from './thread.ts'

/** How long a goroutine may run beside its successor. It exceeds the time that a stopped one has to clean up. */
const MAX_OVERLAP_MS = 10_000
const LABEL_PREFIX = '~goroutine '

const labelOf = ({ id }: Address): string => LABEL_PREFIX + id

export function noteStartedGoroutine(cell: Cell, goroutine: Address, outcome: Promise<unknown>): void {
  const origins = (cell.ensureExtra().origins ??= new Map())
  const label = labelOf(goroutine)
  const forget = (): void => void origins.delete(label)
  origins.set(label, 'started')
  outcome.then(forget, forget)
}

/** True if the goroutine's actor is still here, and its `started` has begun it beside work that ends with `ctx`. */
export function endsWithContext(goroutine: Cell): boolean {
  const { directory, routes } = threadOf(goroutine)
  const extra = goroutine.parent && directory.at(routes.of(goroutine.parent))?.extra
  return extra?.underWay?.isBegunByStarted === true && extra.origins?.has(labelOf(goroutine.address)) === true
}

/** Called before `started` runs again. Warns later if it has begun a goroutine whose predecessor still runs. */
export function watchForDoubles(cell: Cell): void {
  const core = threadOf(cell)
  const origins = cell.extra!.origins!
  const earlier = new Set(startedGoroutines(cell).map(labelOf))
  for (const label of origins.keys()) if (label.startsWith(LABEL_PREFIX) && !earlier.has(label)) origins.delete(label)
  if (earlier.size === 0) return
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

function startedGoroutines({ extra }: Cell): Address[] {
  const children = [...extra!.children().map(({ address }) => address), ...(extra!.remoteChildren?.values() ?? [])]
  return children.filter(child => extra!.origins?.has(labelOf(child)))
}

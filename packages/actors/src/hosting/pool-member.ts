// A member of a pool (pool.ts): the user's behavior as it is, which also tells its router how much it has left to do.
//
// Invariants: state, hooks, rules and supervision are those of the user's behavior. A report leaves before the reply of
// its turn, so a caller's next message finds the router informed.
import type { AnyBehavior } from '../api/behavior.ts'
import { describedAs } from '../api/takes.ts'
import { ActorRef } from '../core/actors/ref.ts'
import type { BehaviorValue, Handler } from '../core/behaviors/definition.ts'
import type { Cell } from '../core/turns/cell.ts'
import { isPromise } from '../core/turns/turns.ts'
import { receiver, type Sends } from './host.ts'
import { composed } from './hosted.ts'

export const MEMBER = 'pooled'
/** The router's handler for reports: (backlog, the argument of `REPORT` if that was the reason). */
export const BACKLOG = '~backlog'
/** The member's handler that makes it report. Its answer also says that the member has started. */
export const REPORT = '~report'

/** A bundle in CommonJS has no `import.meta.url`. It runs on one thread, where no module is loaded by its URL. */
export function moduleAt(meta: ImportMeta): ImportMeta {
  return typeof meta.url === 'string' ? meta : ({ url: 'troupe:pool' } as ImportMeta)
}

export const poolMember = composed<{ reports: boolean }, AnyBehavior>(
  moduleAt(import.meta),
  MEMBER,
  (inner, { reports }) => {
    const { name: _name, version: _version, merge: _merge, ...parts } = inner as unknown as BehaviorValue
    const handlers = Object.entries(parts.handlers).map(([method, handler]) => {
      const { readonly = false, interleave = false } = parts.options?.[method] ?? {}
      return [method, reports ? describedAs(handler, reporting(handler, readonly || interleave)) : handler]
    })
    return {
      ...parts,
      handlers: { ...Object.fromEntries(handlers), [REPORT]: reports ? reportNow : () => {} },
      options: { ...parts.options, [REPORT]: { interleave: true } },
    } as never
  },
)

/** `runsBeside`: the handler's turns count among those that are open beside each other. */
function reporting(handler: Handler, runsBeside: boolean): Handler {
  return (ctx, ...args) => {
    const cell = receiver(ctx as Sends).cell!
    let isOpen = false
    try {
      const result = handler(ctx, ...args)
      if (!isPromise(result)) return result
      isOpen = true
      return Promise.resolve(result).finally(() => report(cell, backlogOf(cell) - Number(runsBeside)))
    } finally {
      if (!isOpen) report(cell, backlogOf(cell))
    }
  }
}

async function reportNow(ctx: Sends, sentBefore: number): Promise<void> {
  const cell = receiver(ctx).cell!
  // From here on this turn is one of those beside each other, and `cell.turn` is the one that holds the actor, if any.
  await Promise.resolve()
  report(cell, backlogOf(cell) - 1 + Number(cell.turn !== undefined), sentBefore)
}

/** The messages that wait, and the turns that are open beside each other. */
function backlogOf({ mailbox, extra }: Cell): number {
  return (mailbox?.count ?? 0) + (extra?.aside?.count ?? 0) + (extra?.beside?.size ?? 0)
}

function report(cell: Cell, backlog: number, sentBefore?: number): void {
  if (cell.status !== 'running' || cell.parent === undefined) return
  const router = new ActorRef(cell.parent, cell).tell as Record<string, (...args: unknown[]) => void>
  router[BACKLOG]!(Math.max(0, backlog), sentBefore)
}

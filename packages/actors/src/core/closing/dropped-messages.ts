// Counts what an orderly end has left undone on one thread, so that the log can state it with its true count.
//
// Invariants:
// - An ask is not counted, as its caller gets an error. Nor is what Troupe's own actors send each other.
// - A stop reports its counts at once. Those of a close are collected from all threads, and reported together.
import type { Address } from '../actors/address.ts'
import { displayBehavior } from '../actors/display-names.ts'
import { ASKED, METHOD_SHIFT, TIMED } from '../frames/message.ts'
import type { Cell } from '../turns/cell.ts'
import { mustDrainBeforeStop, isRouter } from '../turns/queues/owed-messages.ts'
import { openTurns } from '../turns/turn.ts'
import { managesOwnWork } from '../turns/work/under-way.ts'
import { traitsOf } from '../behaviors/traits.ts'
import type { ClosingThread } from './thread.ts'

/** How much work a stop or shutdown has dropped, by kind and by a description such as `to journal.write`. */
export type DroppedWorkCounts = [kind: 'message' | 'pending pipe' | 'running turn', where: string, count: number][]

const MAX_LOGGED_DROP_ENTRIES = 10

export class DroppedMessages {
  readonly #core: ClosingThread
  readonly #counts = new Map<string, DroppedWorkCounts[number]>()
  /** True if a shutdown has interrupted the handler of a tell that was sent before the shutdown. */
  hasInterruptedTell = false

  constructor(core: ClosingThread) {
    this.#core = core
  }

  /** Counts a dropped tell. `to` is the stopped actor, or the name of the group whose key it was for. */
  onTell(to: Address | string, method: string): void {
    if (typeof to === 'string') return this.#isCounted(undefined) ? this.#add('message', `${to}.${method}`) : undefined
    const traits = traitsOf(to.protocol)
    const isInternal =
      method.startsWith('~') || traits?.expendable?.includes(method) || (traits?.internal && !traits.router)
    if (!isInternal && this.#isCounted(to.present as Cell | undefined))
      this.#add('message', describeHandler(to, method))
  }
  /** Counts the pending pipes and running turns that a stopping actor abandons. */
  onStopping(cell: Cell): void {
    const { extra, address } = cell
    extra?.owed?.onStopping()
    if (!this.#isCounted(cell) || !mustDrainBeforeStop(cell) || isRouter(cell) || managesOwnWork(cell)) return
    if (this.#isClosing && extra?.owed?.hasRunningTell) this.hasInterruptedTell = true
    for (const { method } of extra?.pipes?.values() ?? []) this.#add('pending pipe', describeHandler(address, method))
    for (const { head, method, after } of openTurns(cell))
      if ((head & ASKED) === 0 && after === undefined) this.#add('running turn', describeHandler(address, method.name))
    for (const queue of [extra?.systemQueue, extra?.interleavedSystemQueue])
      for (const head of queue?.heads() ?? [])
        if ((head & TIMED) === 0)
          this.#add('message', describeHandler(address, cell.core.platform.methods.text(head >> METHOD_SHIFT)))
  }

  get isEmpty(): boolean {
    return this.#counts.size === 0
  }
  get #isClosing(): boolean {
    return this.#core.phase.isStopping || this.#core.phase.isRetired
  }
  #isCounted(cell: Cell | undefined): boolean {
    return this.#isClosing || cell?.extra?.owed !== undefined
  }
  #add(kind: DroppedWorkCounts[number][0], where: string): void {
    if (this.#counts.size === 0 && !this.#isClosing)
      void Promise.resolve().then(() => logDroppedWork(this.#core, 'stop', this.take()))
    const known = this.#counts.get(kind + where)
    if (known === undefined) this.#counts.set(kind + where, [kind, where, 1])
    else known[2]++
  }
  take(): DroppedWorkCounts {
    const dropped = [...this.#counts.values()]
    this.#counts.clear()
    return dropped
  }
}

const describeHandler = ({ protocol }: Address, method: string): string => `${displayBehavior(protocol.name)}.${method}`

export function logDroppedWork(core: ClosingThread, end: 'stop' | 'shutdown', dropped: DroppedWorkCounts): void {
  if (dropped.length === 0) return
  const kinds = Array.from(
    Map.groupBy(dropped, ([kind]) => kind),
    ([kind, ofKind]) => {
      const total = (rows: DroppedWorkCounts): number => rows.reduce((sum, [, , count]) => sum + count, 0)
      const places = [...Map.groupBy(ofKind, ([, where]) => where)].map(
        ([where, rows]) => `${total(rows)} for ${where}`,
      )
      const list = [
        ...places.slice(0, MAX_LOGGED_DROP_ENTRIES),
        ...(places.length > MAX_LOGGED_DROP_ENTRIES ? ['…'] : []),
      ].join(', ')
      return `${total(ofKind)} ${kind}${total(ofKind) === 1 ? '' : 's'} (${list})`
    },
  )
  const text = `a ${end} has dropped ${kinds.join(' and ')}; end their sources first, or pass drain: false if that is meant`
  core.emit('log', { actor: end, level: 'warn', text, data: undefined })
}

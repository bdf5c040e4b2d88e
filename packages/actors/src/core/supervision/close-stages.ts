// One thread's part in closing a system. close.ts, on the first thread, says when each stage begins.
//
//   begin ─▶ for each behavior with `stopping` hooks, the newest first: stop, then settle ─▶ finish ─▶ cut off
//
// Invariants: while hooks run, all other actors still serve, so a hook can save through them. From `begin` on a
// `stopping` hook has no limit of its own: only `cutOff` ends it, and names its actor. `#hooked` holds each actor of
// this thread whose hook has not ended, and other threads can read how many those are even if this one is blocked.
import { type Cell, NO_STATE } from '../turns/cell.ts'
import { type CutOff, Expired, SystemClosed } from '../errors.ts'
import { HookMessages } from './hook-messages.ts'
import { revoke } from '../turns/turns.ts'
import { beginStopping, requestStop, stopped } from './lifecycle.ts'
import { GRACE, stopAll } from './shutdown.ts'
import type { SupervisionThread } from './thread.ts'

export type CloseRequest =
  /** Answers with the ranks of the actors to stop first. */
  | { readonly stage: 'begin' }
  | { readonly stage: 'stop'; readonly rank: number; readonly graceMs: number }
  /** Answers once these threads have taken in what this one has sent. */
  | { readonly stage: 'flush'; readonly threads: readonly number[] }
  /** Answers once the messages of the stopped actors are handled, with whether there were any. */
  | { readonly stage: 'settle'; readonly senders: readonly string[] }
  /** Answers once the gateways have passed on what they have taken in. */
  | { readonly stage: 'passOn' }
  /** Answers once all actors have stopped that `stop` has asked to. */
  | { readonly stage: 'await' }
  | { readonly stage: 'finish'; readonly graceMs: number }
  /** Answers with a number that grows while the close makes progress here. */
  | { readonly stage: 'progress' }
  | { readonly stage: 'cutOff' }

export class CloseStages {
  readonly #core: SupervisionThread
  readonly #hooked = new Set<Cell>()
  /** Only their ends count as progress: traffic may start and stop other actors for ever. */
  #hookedAtBegin = new WeakSet<Cell>()
  /** The actors that `stop` has asked to stop, until they have. */
  readonly #stopping = new Map<Cell, Promise<void>>()
  /** The ranks that `stop` has been asked for. */
  readonly #stoppedRanks = new Set<number>()
  #messages: HookMessages | undefined = undefined
  #failures: CutOff[] = []
  /** The hooks that were cut off before they began. */
  readonly #skipped = new WeakSet<Cell>()
  #progress = 0
  /** Whether the close decides how long a hook may take. */
  isActive = false

  constructor(core: SupervisionThread) {
    this.#core = core
  }

  // ── what the life cycle reports ───────────────────────────────────────────────────────────────────────────────

  /** How many actors of this thread have a `stopping` hook that has not ended. */
  get pendingHooks(): number {
    return this.#hooked.size
  }
  /** The actor has a state on this thread. */
  track(cell: Cell): void {
    // Each thread makes gateways as it needs them, so their hooks save nothing.
    if (cell.loaded!.behavior.stopping === undefined || cell.extra?.group !== undefined) return this.untrack(cell)
    this.#hooked.add(cell)
    this.#core.platform.publishHooks?.(this.#hooked.size)
  }
  /** The actor has stopped, or has left this thread. */
  untrack(cell: Cell): void {
    if (this.#hooked.size === 0 || !this.#hooked.delete(cell)) return
    this.#core.platform.publishHooks?.(this.#hooked.size)
    if (this.#hookedAtBegin.delete(cell) || this.#core.closing) this.#progress++
  }
  /** Whether it is a key's actor whose like have stopped. It must not start: its hook would find its stores gone. */
  refusesStart(cell: Cell): boolean {
    return this.isActive && cell.extra?.as !== undefined && this.#stoppedRanks.has(rankOf(cell))
  }
  skipsHook(cell: Cell): boolean {
    return this.#skipped.has(cell)
  }
  /** A hook has thrown. An ask that expired means that the hook ran out of time, as if the close had cut it off. */
  hookFailed(cell: Cell, error: unknown): void {
    if (this.isActive && error instanceof Expired) this.#failures.push(describe(cell, 'expired'))
  }

  // ── the stages ────────────────────────────────────────────────────────────────────────────────────────────────

  run(request: CloseRequest): unknown {
    switch (request.stage) {
      case 'begin':
        return this.#begin()
      case 'stop':
        return this.#stop(request.rank, request.graceMs)
      case 'flush':
        return this.#flush(request.threads)
      case 'settle':
        return this.#messages?.handled(new Set(request.senders))
      case 'passOn':
        return this.#messages?.passedOn()
      case 'await':
        return Promise.all(this.#stopping.values()).then(() => {})
      case 'finish':
        return this.#finish(request.graceMs)
      case 'progress':
        return this.#progress
      case 'cutOff':
        return this.#cutOff()
    }
  }

  #activate(): void {
    this.isActive = true
    for (const { turn, status } of this.#hooked) {
      if (status === 'stopping' && turn !== undefined && turn.slot >= 0) this.#core.timers.clear(turn)
    }
  }

  #begin(): Ranked[] {
    this.#activate()
    this.#stoppedRanks.clear()
    this.#hookedAtBegin = new WeakSet(this.#hooked)
    this.#messages = new HookMessages(this.#core, () => this.#progress++)
    for (const cell of [...this.#core.directory]) {
      // A turn may be waiting for such a goroutine.
      if (cell.extra?.run !== undefined && cell.parent === undefined) requestStop(cell, false)
    }
    const senders = new Map<string, Ranked>()
    for (const cell of this.#hooked) {
      if (stopsLast(cell)) continue
      const ranked: Ranked = [rankOf(topOf(cell)), cell.address.protocol.name]
      senders.set(ranked.join(), ranked)
    }
    return [...senders.values()]
  }

  async #stop(rank: number, graceMs: number): Promise<void> {
    this.#stoppedRanks.add(rank)
    const tops = new Set([...this.#hooked].filter(cell => !stopsLast(cell)).map(topOf))
    const chosen = [...tops].filter(top => rankOf(top) === rank)
    for (const top of chosen) {
      for (const cell of treeOf(top)) if (cell.extra?.run !== undefined) requestStop(cell, false)
      const ended = stopped(top, false).then(() => void this.#stopping.delete(top))
      this.#stopping.set(top, ended)
    }
    const cancel = this.#core.later(graceMs, () => {
      for (const cell of chosen.flatMap(treeOf)) if (cell.status !== 'moved') beginStopping(cell, 'stopped', undefined)
    })
    await Promise.all(chosen.flatMap(top => this.#stopping.get(top) ?? []))
    cancel()
  }

  async #flush(threads: readonly number[]): Promise<void> {
    const { handoffs, platform, peers } = this.#core
    const others = threads.filter(thread => thread !== platform.thread && !peers.hasLost(thread))
    await Promise.all(others.map(thread => handoffs.senders.flushed(thread)))
  }

  #finish(graceMs: number): Promise<void> {
    this.#activate()
    this.#noteUnhandled()
    return stopAll(this.#core, Math.min(GRACE, graceMs))
  }

  #noteUnhandled(): void {
    for (const cell of this.#messages?.giveUp() ?? []) this.#failures.push(describe(cell, 'unhandled'))
  }

  /** Ends the hooks that the close waits for. Returns their actors, and all others that have lost work. */
  #cutOff(): CutOff[] {
    const isAwaited = (cell: Cell): boolean => this.#core.closing || this.#stopping.has(topOf(cell))
    const cells = [...this.#hooked].filter(cell => cell.state !== NO_STATE && isAwaited(cell))
    const running = new Set(cells.filter(({ turn, status }) => status === 'stopping' && turn?.after !== undefined))
    const cutOff = cells.map(cell => describe(cell, running.has(cell) ? 'running' : 'waiting'))
    for (const cell of cells) this.#skipped.add(cell)
    for (const cell of running) {
      const { after } = cell.turn!
      revoke(cell, () => new SystemClosed(`${cell.address.id}: the system was closed`))
      after!(undefined, undefined)
    }
    this.isActive = false
    this.#noteUnhandled()
    return [...this.#failures.splice(0), ...cutOff]
  }
}

/** A behavior with a `stopping` hook, and the rank at which its actors stop. */
export type Ranked = readonly [rank: number, behavior: string]

/** Protocols are numbered as a process first uses them. What a behavior depends on was usually spawned before it. */
function rankOf({ extra, address }: Cell): number {
  return (extra?.as ?? address).protocol.number
}

/** Whether the actor hosts or serves others: a gateway, a shard, a replica, a store. */
function stopsLast({ extra }: Cell): boolean {
  if (extra === undefined) return false
  return extra.stopsLast || (extra.as === undefined && (extra.resident || extra.leased || extra.group !== undefined))
}

/** The actor to stop so that this one stops without a parent that starts it again: its root, or the actor of its key. */
function topOf(cell: Cell): Cell {
  for (let top = cell; ;) {
    const parent = top.extra?.as === undefined && top.parent && top.core.directory.at(top.parent)
    if (!parent || stopsLast(parent)) return top
    top = parent
  }
}

/** The actor and all below it, each before its children. It does not recurse, as a tree may be deeper than the stack. */
function treeOf(top: Cell): Cell[] {
  const tree: Cell[] = []
  for (const left = [top]; left.length > 0;) {
    const cell = left.pop()!
    tree.push(cell)
    for (let child = cell.extra?.firstChild; child !== undefined; child = child.elder) left.push(child)
  }
  return tree
}

function describe({ address, extra, core }: Cell, why: CutOff['why']): CutOff {
  const as = extra?.as
  const key = as === undefined || as.key === '' ? undefined : as.key
  return { actor: address.id, behavior: (as ?? address).protocol.name, key, thread: core.platform.thread, why }
}

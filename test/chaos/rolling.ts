// Many small nodes, each in a process of its own, which all leave and come back, one after the other, while each adds to the
// same counters.
//
// What must hold: whatever was answered is there in the end, once.
import { availableParallelism } from 'node:os'
import { setTimeout as sleep } from 'node:timers/promises'
import type { Shown } from './available-actors.ts'
import type { Options, Outcome } from './main.ts'
import { type News, Processes } from './processes.ts'

/** So many come at a time, and know so many others to begin with. */
const [TOGETHER, SEEDS] = [3, 4]
/** A call has come to a node that had just left: whoever made it was told, and promised nothing. */
const LATE = /this node has left the cluster/
/** ms in which a node must have left or be back, and in which all must be there in the end. */
const WITHIN = 120_000
/** More nodes than eight a core starve the voters, and the run shows only that. */
const NODES = Math.min(30, 8 * availableParallelism())

export async function rolling({ signal, clients: count = NODES }: Options): Promise<Outcome> {
  const run = new Rolling(count)
  try {
    await run.begin()
    await run.restartAll(signal)
    return await run.judge()
  } finally {
    run.end()
  }
}

class Rolling {
  readonly #names: readonly string[]
  readonly #open = new Set<string>()
  readonly #resting = new Set<string>()
  readonly #added: (readonly [key: string, id: string])[] = []
  /** Why some were declared down: a machine may have no time for that many processes. */
  readonly #expelled: string[] = []
  readonly #took: number[] = []
  #shown: Readonly<Record<string, Shown>> | undefined
  readonly #processes = new Processes(
    'rolling-process.ts',
    (_, life) => ({ life }),
    (name, news) => this.#hear(name, news),
  )

  constructor(count: number) {
    this.#names = Array.from({ length: count }, (_, n) => `n${n}`)
  }
  #hear(name: string, news: News | 'ended'): void {
    if (news === 'open') this.#open.add(name)
    else if (news === 'rests') this.#resting.add(name)
    else if (news === 'ended') {
      this.#open.delete(name)
      this.#resting.delete(name)
    } else if (typeof news !== 'object') return
    else if ('added' in news) this.#added.push(news.added)
    else if ('expelled' in news) this.#expelled.push(news.expelled)
    else if ('shown' in news) this.#shown = news.shown
  }
  async #whole(names = this.#names): Promise<void> {
    for (const name of names) await this.#until(() => this.#open.has(name), `${name} has not opened the counters`)
  }
  async #until(holds: () => boolean, otherwise: string): Promise<void> {
    for (const until = performance.now() + WITHIN; !holds(); await sleep(20))
      if (performance.now() > until) throw new Error(`${otherwise} within ${WITHIN / 1000} s`)
  }

  async begin(): Promise<void> {
    const seedsOf = (name: string): string[] => this.#names.slice(0, SEEDS + 1).filter(other => other !== name)
    const [first, ...others] = this.#names as [string, ...string[]]
    await this.#processes.start(first, [], seedsOf(first))
    while (others.length > 0) {
      const some = others.splice(0, TOGETHER)
      await Promise.all(some.map(name => this.#processes.start(name, [first], seedsOf(name))))
      await this.#whole(some)
    }
  }
  async restartAll(signal: AbortSignal): Promise<void> {
    for (const name of this.#names) {
      if (signal.aborted) return
      const began = performance.now()
      await this.#until(() => this.#processes.strike(name, 'leave', 0), `${name} is no member`)
      await this.#until(() => !this.#open.has(name), `${name} has not left`)
      await this.#whole([name])
      this.#took.push(performance.now() - began)
    }
  }

  async judge(): Promise<Outcome> {
    const until = performance.now() + WITHIN
    // one that was declared down begins again, and has to be told again
    for (; this.#resting.size < this.#names.length && performance.now() < until; await sleep(500))
      for (const name of this.#names) if (!this.#resting.has(name)) this.#processes.order(name, 'rest')
    const [first] = this.#names as [string]
    let missing: string[] = []
    do {
      this.#shown = undefined
      this.#processes.order(first, 'show')
      while (this.#shown === undefined && performance.now() < until) await sleep(50)
      missing = this.#missing()
    } while (missing.length > 0 && performance.now() < until)
    const shown = this.#counters
    const twice = shown.filter(([, { likes, ids }]) => likes !== ids.length)
    const { faults } = this.#processes
    const late = faults.filter(fault => LATE.test(fault))
    const others = faults.filter(fault => !LATE.test(fault) && !this.#expelled.some(why => fault.includes(why)))
    return {
      counts: {
        nodes: this.#names.length,
        answered: this.#added.length,
        processes: this.#processes.counts,
        'declared down': this.#expelled.length,
        'calls that came too late': late.length,
        'ms of a restart, the longest': Math.round(Math.max(0, ...this.#took)),
      },
      violations: [
        ...missing.map(id => `${id} was answered, and is not there`),
        ...twice.map(([key, { likes, ids }]) => `${key} counts ${likes}, and has ${ids.length}`),
        ...others,
      ],
    }
  }
  get #counters(): [key: string, Shown][] {
    const shown: Readonly<Record<string, Shown>> = this.#shown ?? {}
    return Object.entries(shown)
  }
  #missing(): string[] {
    const all = new Set(this.#counters.flatMap(([key, { ids }]) => ids.map(id => `${id} of ${key}`)))
    return this.#added.map(([key, id]) => `${id} of ${key}`).filter(one => !all.has(one))
  }
  end(): void {
    this.#processes.end()
  }
}

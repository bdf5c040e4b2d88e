// Clients that ask without a pause while nodes come and go: a key of a sharded group, a replicated actor with its data
// on disk, a lock. Others pause, so that the replicated keys that they ask fall asleep.
//
// Invariant: each counts along under a name of its own, so a reply that is not one more than the last one tells of a
// call that was lost, or done twice.
import { setTimeout as sleep } from 'node:timers/promises'
import type { Keyed, Ref, System } from '@troupe/actors'
import { lockServer, mutex } from '@troupe/lock'
import { replicas, replicated } from '@troupe/paxos'
import { sharded } from '@troupe/ring'
import { tally } from './actors.ts'

type Tally = Ref<typeof tally>
/** What is asked. */
export type Kind = 'key' | 'account' | 'lock' | 'sleeper'
export interface Findings {
  readonly client: string
  /** How many calls have been answered rightly. */
  readonly done: Partial<Record<Kind, number>>
  readonly wrong: string[]
}

const KEY = 'red'
/** ms between two calls of one kind. */
const PAUSE = 20
/** The `idle` of the keys that sleep, and the pause that lets them. Releases before 0.6.0 have no such keys. */
const [SLEEPER_IDLE_MS, SLEEPER_PAUSE_MS] = [500, 3_000]
/** ms within which a call must be answered, whatever happens. */
const PATIENCE = 30_000

export class Clients {
  readonly #system: System
  readonly #found: Findings
  #running: Promise<unknown> = Promise.resolve()
  #isOver = false

  /** `client`: what nobody else is called. */
  constructor(system: System, client: string) {
    this.#system = system
    this.#found = { client, done: {}, wrong: [] }
  }

  async begin(kinds: readonly Kind[]): Promise<void> {
    const calls = await Promise.all(kinds.map(async kind => [kind, await this.#callOf(kind)] as const))
    this.#running = Promise.all(calls.map(([kind, call]) => this.#repeat(kind, call)))
  }
  async end(): Promise<Findings> {
    this.#isOver = true
    await this.#running
    return this.#found
  }
  /** What others see of a client. */
  async read(kind: Exclude<Kind, 'lock'>, client: string): Promise<number> {
    return await (await this.#actor(kind, client)).ask.read(client)
  }
  /** What the replicas of a key take for their key. */
  async key(): Promise<string | undefined> {
    const all = await this.#system.spawn(sharded(replicated(tally), { name: 'replicated keys', shards: 4 }))
    return await all.at(KEY).with({ deadline: PATIENCE }).ask.key()
  }
  /** Whether all replicas run, so that one of them may end. */
  async isWhole(): Promise<boolean> {
    const { voters, replicas: running } = await replicas(await this.#actor('account')).inspect()
    return running.length === 3 && voters.length === 3
  }
  /** The names of the replicated groups that do not sleep. Asking wakes none. */
  async awakeGroups(): Promise<string[]> {
    const { connect, dashboard } = await import('@troupe/actors/dashboard')
    await using board = await dashboard(this.#system)
    const { groups } = await connect({ url: board.url }).view('groups')
    return groups.map(({ group }) => group)
  }

  async #actor(kind: Exclude<Kind, 'lock'>, client = this.#found.client): Promise<Tally> {
    if (kind === 'sleeper') return (await this.#sleepers()).at(client).with({ deadline: PATIENCE })
    const ref =
      kind === 'key'
        ? (await this.#system.spawn(sharded(tally, { name: 'keys', shards: 16 }))).at(KEY)
        : await this.#system.spawn(replicated(tally, { name: 'account' }))
    return ref.with({ deadline: PATIENCE })
  }
  #sleepers(): Promise<Keyed<typeof tally>> {
    return this.#system.spawn(sharded(replicated(tally), { name: 'sleepers', shards: 4, idle: SLEEPER_IDLE_MS }))
  }
  async #callOf(kind: Kind): Promise<() => Promise<void>> {
    if (kind === 'lock') return await this.#locking()
    const ref = await this.#actor(kind)
    let last = 0
    return async () => {
      const count = await ref.ask.add(this.#found.client)
      if (count !== ++last) throw new Error(`${count} where ${last} was expected`)
    }
  }
  async #locking(): Promise<() => Promise<void>> {
    const door = mutex(await this.#system.spawn(replicated(lockServer, { name: 'locks' })), 'door')
    let last = 0n
    return async () => {
      await using lock = await door.acquire({ wait: PATIENCE })
      if (lock.token <= last) throw new Error(`token ${lock.token} after ${last}`)
      last = lock.token
    }
  }
  async #repeat(kind: Kind, call: () => Promise<void>): Promise<void> {
    const { client, done, wrong } = this.#found
    try {
      while (!this.#isOver) {
        await call()
        done[kind] = (done[kind] ?? 0) + 1
        await sleep(kind === 'sleeper' ? SLEEPER_PAUSE_MS : PAUSE)
      }
    } catch (error) {
      wrong.push(`${client}, ${kind}: ${String(error)}`)
    }
  }
}

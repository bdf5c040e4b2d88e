// What clients of a lock do in simulations, and what they see of it: they acquire, pause beyond their leases, write,
// and give back.
//
// Invariants: the resource is a plain guard, outside of the simulated system, so that whatever a client believes
// reaches it; an operation of which nobody knows what has come of it is noted as such; a client that has died does
// nothing more. Once trouble is over, who waits without an end gets the lock within PATIENCE.
import type { Ref } from '@troupe/actors'
import type { Operation, Simulation } from '@troupe/actors/testing'
import {
  Busy,
  guard,
  type HeldLock,
  type LockPlatform,
  type LockServer,
  mutex,
  StaleToken,
  WaitTimeout,
} from '@troupe/lock'

export const LEASE = 40
/**
 * ms until those who have gone are forgotten: a request that nobody repeats stays for 30 s, the id of one that was
 * given up for 60.
 */
export const FORGOTTEN = 95_000
/** ms for which a wait may go on when all is well again: a client asks anew every 15 s. */
const PATIENCE = 35_000

export interface Seen {
  readonly history: Operation[]
  /** Late writes that were refused. */
  refused: number
  /** Locks that their holders have found to be lost. */
  lost: number
  /** Waits that have not ended. */
  stuck: number
}

export class Program {
  readonly seen: Seen = { history: [], refused: 0, lost: 0, stuck: 0 }
  readonly clients: Client[] = []
  /** Whether the resource looks at tokens. */
  readonly #guarded: boolean
  readonly #resource = guard('the resource')

  constructor(guarded = true) {
    this.#guarded = guarded
  }
  add(sim: Simulation, locks: Ref<LockServer>): void {
    this.clients.push(new Client(this, sim, locks, this.clients.length))
  }
  /**
   * Whether a write with this lock is let in, whatever its holder's clock says: it may have been under way for long.
   */
  write(lock: HeldLock): boolean {
    try {
      this.#resource.check(lock.pass)
      return true
    } catch (error) {
      if (!StaleToken.is(error)) throw error
      if (this.#guarded) this.seen.refused++
      return !this.#guarded
    }
  }

  /** Each client uses the lock so many times, while there is trouble; then once more, when there is none. */
  async run(times: number, trouble: () => Promise<void>): Promise<Seen> {
    const busy = this.clients.map(async client => {
      for (let n = 0; n < times; n++) await client.use([0, 300][client.below(2)]!)
    })
    await Promise.all([...busy, trouble()])
    const waits = this.clients.map(client => client.use(Infinity))
    await Promise.race([Promise.all(waits), this.clients[0]!.sim.sleep(PATIENCE)])
    this.seen.stuck = this.clients.filter(({ waits: isWaiting }) => isWaiting).length
    return this.seen
  }
}

/** Its process can stand still: its timers fire late, its clock goes on. */
export class Client {
  readonly sim: Simulation
  waits = false
  readonly #program: Program
  readonly #locks: Ref<LockServer>
  readonly #number: number
  readonly #platform: LockPlatform
  readonly #death = Promise.withResolvers<'dead'>()
  #dead = false
  #pausedUntil = 0
  #ids = 0

  constructor(program: Program, sim: Simulation, locks: Ref<LockServer>, number: number) {
    this.sim = sim
    this.#program = program
    this.#locks = locks
    this.#number = number
    this.#platform = {
      now: () => sim.now(),
      after: (ms, run) => this.#after(ms, run),
      id: () => `${number}.${++this.#ids}`,
    }
  }
  below(end: number): number {
    return Math.floor(this.sim.random() * end)
  }
  die(): void {
    this.#dead = true
    this.waits = false
    this.#death.resolve('dead')
  }
  #after(ms: number, run: () => void): () => void {
    let isWanted = true
    const fire = async (): Promise<void> => {
      await this.sim.sleep(ms)
      while (isWanted && this.sim.now() < this.#pausedUntil) await this.sim.sleep(this.#pausedUntil - this.sim.now())
      if (isWanted && !this.#dead) run()
    }
    fire().catch(() => {})
    return () => {
      isWanted = false
    }
  }
  async #pause(ms: number): Promise<void> {
    this.#pausedUntil = this.sim.now() + ms
    await this.sim.sleep(ms)
  }

  /** Acquires, writes, and gives back, if it lives so long. */
  async use(wait: number): Promise<void> {
    await this.sim.sleep(this.below(30))
    if (this.#dead) return
    const lock = await this.#acquired(wait)
    if (lock === undefined) return
    if (this.sim.random() < 0.4) await this.#pause(this.below(4) * LEASE)
    else await this.sim.sleep(this.below(LEASE))
    if (this.#dead) return
    const value = `${this.#number}.${this.#ids}`
    this.#note('write', this.sim.now(), { token: lock.token, value }, this.#program.write(lock))
    if (lock.signal.aborted) this.#program.seen.lost++
    const call = this.sim.now()
    const wasHeld = await Promise.race([lock.release(), this.#death.promise])
    this.#note('release', call, { token: lock.token }, wasHeld, wasHeld === true ? 'ok' : 'info')
  }
  async #acquired(wait: number): Promise<HeldLock | undefined> {
    const call = this.sim.now()
    this.waits = true
    const asked = mutex(this.#locks, 'm', { platform: this.#platform }).acquire({ wait, lease: LEASE })
    const lock = await Promise.race([asked.catch((error: Error) => error), this.#death.promise])
    this.waits = false
    if (lock !== 'dead' && !(lock instanceof Error)) {
      this.#note('acquire', call, { lease: LEASE }, lock.token)
      return lock
    }
    // where the server has not said no itself, it may have granted it, and taken it back
    const isRefused = Busy.is(lock) || WaitTimeout.is(lock)
    this.#note('acquire', call, { lease: LEASE }, undefined, isRefused ? 'fail' : 'info')
    return undefined
  }
  #note(op: string, call: number, input: unknown, output: unknown, status: Operation['status'] = 'ok'): void {
    const client = `${this.#number}.${this.#ids}`
    const end = status === 'info' ? null : this.sim.now()
    this.#program.seen.history.push({ client, call, return: end, op, input, output, status })
  }
}

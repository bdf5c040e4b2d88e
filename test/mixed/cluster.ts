// The processes of a mixed cluster, each with a folder of its own for its data, which the next one of its name takes
// over, whatever release that is of.
//
// Invariants: no process outlives `end`, whatever state it is in; and nothing is waited for longer than `PATIENCE`, as
// the first release sets no limit to much of what it waits for. What comes too late says what all nodes were doing.
import { join } from 'node:path'
import type { SystemOptions } from '@troupe/actors'
import { ON_SOURCES, ProcessCluster, TestProcess } from '../harness/processes.ts'
import type { Findings } from './clients.ts'
import type { Deeds, Done, Order } from './node.ts'
import type { Shop } from './shop.ts'

type Result<K extends keyof Deeds> = Awaited<ReturnType<Deeds[K]>>
/** Without the system, which the node has. */
type Args<K extends keyof Deeds> = Deeds[K] extends (system: never, ...args: infer A) => unknown ? A : never

/** ms that a node has for whatever it is to do. */
const PATIENCE = 60_000

/** What a node has yet to do. */
interface Waiting {
  readonly what: string
  readonly since: number
}

export class Member extends TestProcess {
  readonly #waiting = new Map<number, Waiting>()
  readonly #name: string
  readonly #others: () => Iterable<Member>
  #orders = 0

  /** `others`: all nodes there are. */
  constructor(program: string, options: SystemOptions, others: () => Iterable<Member>, store?: string) {
    super(program, store === undefined ? [options] : [options, store], { env: ON_SOURCES, quiet: true })
    this.#name = `${options.node!.name} (${program})`
    this.#others = others
  }
  /** Resolves when it is a member. */
  async begun(): Promise<void> {
    await this.#wait(0, 'join')
  }
  do<K extends keyof Deeds>(what: K, ...args: Args<K>): Promise<Result<K>> {
    const order: Order = { number: ++this.#orders, what, args }
    this.send(order)
    return this.#wait(order.number, `${what} ${args.join(' ')}`) as Promise<Result<K>>
  }
  /** Calls a method of the node's shop, which the first call opens. */
  shop<K extends keyof Shop>(method: K, ...args: Parameters<Shop[K]>): ReturnType<Shop[K]> {
    return this.do('shop', method, { args }) as ReturnType<Shop[K]>
  }
  async #wait(number: number, what: string): Promise<unknown> {
    this.#waiting.set(number, { what, since: Date.now() })
    const late = Promise.withResolvers<never>()
    const timeout = setTimeout(() => late.reject(new Error(`after ${PATIENCE} ms, ${this.#whoWaits()}`)), PATIENCE)
    try {
      const done = await Promise.race([this.find<Done>(message => message.number === number), late.promise])
      if ('error' in done) throw new Error(done.error, { cause: this.#whoWaits() })
      return done.value
    } finally {
      this.#waiting.delete(number)
      clearTimeout(timeout)
    }
  }
  #whoWaits(): string {
    return [...this.#others()].map(member => member.#doing()).join('\n')
  }
  #doing(): string {
    const orders = [...this.#waiting.values()].map(({ what, since }) => `'${what}' (${Date.now() - since} ms)`)
    return `node ${this.#name} ${orders.length > 0 ? `has yet to do ${orders.join(', ')}` : 'has done all'}. ${this.stderr}`
  }
}

export class MixedCluster extends ProcessCluster<Member> {
  /** The store of the nodes that start: a URL of PostgreSQL, or the path of a SQLite file. */
  store: string | undefined

  member(name: string): Member {
    return this.get(name)
  }
  get members(): Member[] {
    return this.names.map(name => this.get(name))
  }
  /** `programs`: the folder of those of its release. The first one founds the cluster. */
  async start(name: string, programs: string, within = PATIENCE, threads = 1, listsItself = false): Promise<Member> {
    const { address } = this
    const node = {
      name,
      cluster: 'mixed',
      listen: address(name),
      join: [...this.names, ...(listsItself ? [name] : [])].map(address),
      within,
    }
    const options = { threads, dataDir: this.dataDir(name), node }
    const member = new Member(join(programs, 'node.ts'), options, () => this.members, this.store)
    this.set(name, member)
    await member.begun()
    return member
  }
  /** Its clients are done, whose findings this gives; then its process ends: in order, or at once. */
  async stop(name: string, how: 'leave' | 'kill'): Promise<Findings> {
    const member = this.get(name)
    const found = await member.do('end')
    if (how === 'leave') await member.do('leave')
    await this.kill(name)
    return found
  }
}

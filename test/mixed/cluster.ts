// The processes of a mixed cluster, each with a folder of its own for its data, which the next one of its name takes
// over, whatever release that is of.
//
// Invariants: no process outlives `end`, whatever state it is in; and nothing is waited for longer than `PATIENCE`, as
// the first release sets no limit to much of what it waits for. What comes too late says what all nodes were doing.
import { type ChildProcess, fork } from 'node:child_process'
import { once } from 'node:events'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { SystemOptions } from '@troupe/actors'
import type { Findings } from './clients.ts'
import type { Deeds, Done, Order } from './node.ts'

type Result<K extends keyof Deeds> = Awaited<ReturnType<Deeds[K]>>
/** Without the system, which the node has. */
type Args<K extends keyof Deeds> = Deeds[K] extends (system: never, ...args: infer A) => unknown ? A : never

/** ms that a node has for whatever it is to do. */
const PATIENCE = 60_000

/** What a node has yet to do. */
interface Waiting extends PromiseWithResolvers<unknown> {
  readonly what: string
  readonly since: number
}

export class Member {
  readonly #child: ChildProcess
  readonly #waiting = new Map<number, Waiting>()
  readonly #name: string
  readonly #others: () => Iterable<Member>
  #orders = 0
  /** What it has written to its standard error. */
  said = ''

  /** `others`: all nodes there are. */
  constructor(program: string, options: SystemOptions, others: () => Iterable<Member>) {
    this.#name = `${options.node!.name} (${program})`
    this.#others = others
    const env = Object.fromEntries(Object.entries(process.env).filter(([key]) => !/^(VITEST|NODE_)/.test(key)))
    // a process that loads the same modules again begins in a third of the time
    env['NODE_COMPILE_CACHE'] = join(tmpdir(), 'troupe-compiled')
    const stdio = ['ignore', 'ignore', 'pipe', 'ipc'] as const
    this.#child = fork(program, [JSON.stringify(options)], { env, execArgv: [], stdio: [...stdio] })
    this.#child.stderr!.setEncoding('utf8').on('data', (text: string) => (this.said += text))
    this.#child.on('message', (done: Done) => {
      const waiting = this.#waiting.get(done.number)!
      this.#waiting.delete(done.number)
      if ('error' in done) waiting.reject(new Error(done.error))
      else waiting.resolve(done.value)
    })
    this.#child.once('exit', (code, signal) => {
      for (const { reject } of this.#waiting.values())
        reject(new Error(`node ${this.#name} has ended (${signal ?? code}): ${this.said}`))
    })
  }
  /** Resolves when it is a member. */
  async begun(): Promise<void> {
    await this.#wait(0, 'join')
  }
  do<K extends keyof Deeds>(what: K, ...args: Args<K>): Promise<Result<K>> {
    const order: Order = { number: ++this.#orders, what, args }
    this.#child.send(order)
    return this.#wait(order.number, `${what} ${args.join(' ')}`) as Promise<Result<K>>
  }
  async #wait(number: number, what: string): Promise<unknown> {
    const waiting = { ...Promise.withResolvers<unknown>(), what, since: Date.now() }
    this.#waiting.set(number, waiting)
    const late = (): void => waiting.reject(new Error(`after ${PATIENCE} ms, ${this.#whoWaits()}`))
    const timeout = setTimeout(late, PATIENCE)
    try {
      return await waiting.promise
    } finally {
      clearTimeout(timeout)
    }
  }
  #whoWaits(): string {
    return [...this.#others()].map(member => member.#doing()).join('\n')
  }
  #doing(): string {
    const orders = [...this.#waiting.values()].map(({ what, since }) => `'${what}' (${Date.now() - since} ms)`)
    return `node ${this.#name} ${orders.length > 0 ? `has yet to do ${orders.join(', ')}` : 'has done all'}. ${this.said}`
  }
  async end(): Promise<void> {
    if (this.#child.exitCode !== null || this.#child.signalCode !== null) return
    this.#child.kill('SIGKILL')
    await once(this.#child, 'exit')
  }
}

export class MixedCluster {
  readonly #folder: string
  readonly #members = new Map<string, Member>()

  constructor(folder: string) {
    this.#folder = folder
  }
  member(name: string): Member {
    return this.#members.get(name)!
  }
  get members(): Member[] {
    return [...this.#members.values()]
  }
  /** `programs`: the folder of those of its release. The first one founds the cluster. */
  async start(name: string, programs: string, within = PATIENCE, threads = 1): Promise<Member> {
    const address = (of: string): string => `unix:${join(this.#folder, `${of}.sock`)}`
    const node = {
      name,
      cluster: 'mixed',
      listen: address(name),
      join: [...this.#members.keys()].map(address),
      within,
    }
    const options = { threads, dataDir: join(this.#folder, name), node }
    const member = new Member(join(programs, 'node.ts'), options, () => this.#members.values())
    this.#members.set(name, member)
    await member.begun()
    return member
  }
  /** Its clients are done, whose findings this gives; then its process ends: in order, or at once. */
  async stop(name: string, how: 'leave' | 'kill'): Promise<Findings> {
    const member = this.#members.get(name)!
    const found = await member.do('end')
    if (how === 'leave') await member.do('leave')
    this.#members.delete(name)
    await member.end()
    return found
  }
  async end(): Promise<void> {
    await Promise.all(this.members.map(member => member.end()))
  }
}

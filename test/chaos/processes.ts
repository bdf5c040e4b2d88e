// The processes that `pnpm chaos` starts: killed, stopped, blocked, cut off, told to leave, and started anew.
//
// Invariants: a name has one process at a time; one that ends for whatever reason is started again, under the same name
// and with the same data, as another node; one that ends for no reason is a fault. None outlives `end`, whatever state
// it is in.
import { type ChildProcess, fork } from 'node:child_process'
import { mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import type { NodeOptions, SystemOptions } from '@troupe/actors'
import { ACTORS, OTHERS } from '../harness/build-once.ts'
import type { Shown } from './available-actors.ts'
import { type Injected, preload, WELL } from './injected.ts'
import type { Response } from './persistent/requests.ts'

/** A pause is shorter than the others wait for a node, a stop is longer. */
export type Outage = 'kill' | 'pause' | 'stop' | 'leave'
/**
 * What a process tells the first one: that it is a member, has opened its group, what must not happen, or which node
 * leads the group of its replica.
 */
export type News =
  | 'ready'
  | 'open'
  | { readonly fault: string }
  /** Why the others have declared it down. */
  | { readonly expelled: string }
  | { readonly leader: string | null }
  /**
   * Of clients of `available`: how much they were answered, how much of it by one node alone; that they rest, or have liked
   * as often as they were to; what a node shows.
   */
  | { readonly answered: number; readonly alone: number }
  | 'rests'
  | 'liked'
  /** A node without atomicity is between the two commits of a transaction. */
  | 'split'
  | { readonly shown: Readonly<Record<string, Shown>> }
  /** Of `rolling`: an addition that was answered. */
  | { readonly added: readonly [key: string, id: string] }
  /** Of `persistent`: the outcome of a client's call. */
  | { readonly response: Response }
/** Exit codes of those that the others have declared down, or that have left. */
export const [EXPELLED, LEFT] = [3, 4]

/** Processes that load the same modules again and again begin in a third of the time. */
const COMPILED = join(tmpdir(), 'troupe-compiled')
/** On the sources each start would take a core from all others for seconds, which no user's does. */
const BUILT = [`--conditions=${ACTORS}`, `--conditions=${OTHERS}`]

export class Processes {
  readonly counts = { started: 0, killed: 0, expelled: 0, left: 0 }
  readonly faults: string[] = []
  /** More flags of Node.js, for the processes that start from now on. */
  readonly flags: string[] = []
  readonly #folder = mkdtempSync(join(tmpdir(), 'troupe-chaos-'))
  readonly #all = new Map<string, ChildProcess>()
  /** Those that are members, and what has been done to them. */
  readonly #struck = new Map<ChildProcess, Set<Outage | 'cut'>>()
  /** By name: what is wrong inside of its processes. */
  readonly #injected = new Map<string, Injected>()
  readonly #expelled = new Map<ChildProcess, string>()
  readonly #entry: string
  readonly #role: (name: string, life: number) => unknown
  /** Those that end by themselves, and are not started again. */
  readonly #finishing = new Set<string>()
  readonly #heard: (name: string, news: News | 'ended') => void
  #over = false

  /**
   * `role`: what a process is told besides which node it is; plain data. `heard`: is told whatever they say, and when
   * one has ended.
   */
  constructor(
    entry = 'node.ts',
    role: (name: string, life: number) => unknown = () => undefined,
    heard: (name: string, news: News | 'ended') => void = () => {},
  ) {
    this.#entry = entry
    this.#role = role
    this.#heard = heard
  }

  /** Of a node, which asks any of `seeds` to let it join; without any it founds the cluster. */
  options(name: string, seeds: readonly string[]): NodeOptions {
    const address = (of: string): string => `unix:${join(this.#folder, `${of}.sock`)}`
    return { name, cluster: 'chaos', listen: address(name), join: seeds.map(address), within: 60_000 }
  }

  /** The folder of a node, which is there, and nobody's, while `heard` is told that its process has ended. */
  dataOf(name: string): string {
    return join(this.#folder, name)
  }

  /** Resolves when it is a member, and rejects if it ends before. `again`: whom it asks when it comes back. */
  async start(name: string, seeds: readonly string[], again = seeds): Promise<void> {
    if (!(await this.#live(name, seeds, again))) throw new Error(`${name} has ended before it was a member`)
  }
  /** Whether this process of the name has become a member. */
  #live(name: string, seeds: readonly string[], again: readonly string[]): Promise<boolean> {
    const options: SystemOptions = { threads: 1, node: this.options(name, seeds), dataDir: this.dataOf(name) }
    const told = [options, this.#role(name, ++this.counts.started) ?? null]
    const args = told.map(value => JSON.stringify(value))
    const injected = this.#injected.has(name) ? ['--import', preload(this.#orders(name))] : []
    const child = fork(join(import.meta.dirname, this.#entry), args, {
      execArgv: [...process.execArgv, ...BUILT, ...injected, ...this.flags],
      stdio: ['ignore', 'ignore', 'inherit', 'ipc'],
      env: { ...process.env, NODE_COMPILE_CACHE: COMPILED },
    })
    this.#all.set(name, child)
    child.once('exit', (code, signal) => {
      if (this.#over || (code === 0 && this.#finishing.has(name))) return
      this.#note(name, child, code, signal)
      this.#heard(name, 'ended')
      void this.#live(name, again, again)
    })
    return new Promise(done => {
      child.once('exit', () => done(false))
      child.on('message', message => {
        const news = message as News
        this.#heard(name, news)
        if (typeof news === 'object' && 'fault' in news) this.faults.push(`${name}: ${news.fault}`)
        if (typeof news === 'object' && 'expelled' in news) this.#expelled.set(child, news.expelled)
        if (news !== 'ready') return
        this.#struck.set(child, new Set(this.#isCut(name) ? ['cut'] : []))
        if (this.#finishing.has(name)) child.send('finish')
        done(true)
      })
    })
  }
  #note(name: string, child: ChildProcess, code: number | null, signal: string | null): void {
    const struck = this.#struck.get(child)
    this.#struck.delete(child)
    if (signal === 'SIGKILL' && struck?.has('kill')) this.counts.killed++
    else if (code === EXPELLED && (struck?.has('stop') || struck?.has('cut') || this.#isCut(name)))
      this.counts.expelled++
    else if (code === LEFT) this.counts.left++
    else {
      const what = struck === undefined ? 'before it was ready' : `after ${[...struck].join(', ') || 'nothing'}`
      const how = this.#expelled.get(child) ?? signal ?? `exit code ${code}`
      this.faults.push(`${name} has ended (${how}), ${what}`)
    }
  }

  /** Does it to a node, if that is a member and is not leaving; `ms`: for how long it is to stand still. */
  strike(name: string, how: Outage, ms: number): boolean {
    const child = this.#all.get(name)!
    const struck = this.#struck.get(child)
    if (struck === undefined || struck.has('kill') || struck.has('leave')) return false
    struck.add(how)
    if (how === 'kill') return child.kill('SIGKILL')
    if (how === 'leave') return child.send('leave')
    child.kill('SIGSTOP')
    if (ms !== Infinity) setTimeout(() => child.kill('SIGCONT'), ms)
    return true
  }
  /** Continues a node that was stopped for Infinity ms. */
  resume(name: string): void {
    this.#all.get(name)!.kill('SIGCONT')
  }

  /** Whatever its program understands. */
  order(name: string, what: object | string): boolean {
    const child = this.#all.get(name)!
    // it may end at this moment
    return this.#struck.has(child) && child.connected && child.send(what, () => {})
  }
  /**
   * From now on, and in its next processes too. A process that is to suffer from it has to be told so once before it
   * starts.
   */
  inject(name: string, change: Partial<Injected>): void {
    const injected = { ...(this.#injected.get(name) ?? WELL), ...change }
    this.#injected.set(name, injected)
    const file = this.#orders(name)
    writeFileSync(`${file}.new`, JSON.stringify(injected))
    renameSync(`${file}.new`, file) // it is read at any time
    if (this.#isCut(name)) this.#struck.get(this.#all.get(name)!)?.add('cut')
  }
  #orders = (name: string): string => join(this.#folder, `${name}.orders`)
  #isCut = (name: string): boolean => (this.#injected.get(name) ?? WELL).cut.length > 0

  /** Has them finish what they are at, and end. Gives those that have not within so many ms. */
  async finish(names: readonly string[], within: number): Promise<string[]> {
    const until = performance.now() + within
    for (const name of names) {
      this.#finishing.add(name)
      const child = this.#all.get(name)!
      if (this.#struck.has(child) && child.connected) child.send('finish') // else it is told when it is there
    }
    const left = (): string[] => names.filter(name => this.#all.get(name)!.exitCode !== 0)
    while (left().length > 0 && performance.now() < until) await sleep(20)
    return left()
  }

  end(): void {
    this.#over = true
    for (const child of this.#all.values()) child.kill('SIGKILL')
    // one that was killed may still be writing
    rmSync(this.#folder, { recursive: true, force: true, maxRetries: 20 })
  }
}

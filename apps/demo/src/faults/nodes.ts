// The processes that the airports are spread over where `--nodes` asks for several: this one, and children of it,
// joined by Unix sockets, or over NATS.
//
// Invariants: this process is the first node, founds the cluster, and alone prints. None of the others outlives it,
// even if it is killed: each ends when the channel to its parent closes (`node.ts`). The sockets are in a folder of
// their own, which goes as well.
import { type ChildProcess, fork } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import { getCompileCacheDir } from 'node:module'
import { tmpdir } from 'node:os'
import { basename, dirname, join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import type { NodeOptions, System } from '@troupe/actors'
import { nats } from '@troupe/actors/nats'
import { lost } from './losses.ts'
import type { FromNode, NodeTask } from './node.ts'

/** Milliseconds that a node may take to join: many start at once, on few cores. */
const WITHIN = 30_000
/** Milliseconds after which one is killed that has not ended by itself. */
const END_WITHIN = 2_000
/** Milliseconds after which it is known that a node has ended. */
const KNOWN_WITHIN = 1_000
const { NATS_URL = 'nats://127.0.0.1:4222' } = process.env

export class Nodes implements AsyncDisposable {
  /** Of those there are from the start, this process first; none where it is the only one, which is no cluster. */
  readonly names: readonly string[]
  readonly #folder: string | undefined
  readonly #children = new Map<string, ChildProcess>()
  readonly #threads: number
  readonly #over: string | undefined
  readonly #listeners: ((what: FromNode) => void)[] = []
  #loss: FromNode | undefined = undefined

  /**
   * Starts the others, each with so many threads. `open`: there may be more later, also where there are none yet.
   * `over`: as `--over` has it.
   */
  constructor(count: number, threads: number, open = false, over?: string) {
    this.#over = over === 'nats' ? NATS_URL : over
    const alone = count === 1 && !open
    this.names = alone ? [] : Array.from({ length: count }, (_, n) => `node-${n + 1}`)
    this.#folder = alone ? undefined : mkdtempSync(join(tmpdir(), 'troupe-demo-'))
    this.#threads = threads
    for (const name of this.names.slice(1)) this.#start(name)
  }
  #start(name: string): ChildProcess {
    const task: NodeTask = { threads: this.#threads, node: this.#options(name), folder: this.#folder! }
    const child = fork(join(import.meta.dirname, 'node.ts'), [JSON.stringify(task)], {
      stdio: ['ignore', 'ignore', 'inherit', 'ipc'],
      env: { ...process.env, NODE_COMPILE_CACHE: compiled() },
      serialization: 'advanced',
    })
    child.on('message', message => this.#tell(message as FromNode))
    this.#children.set(name, child)
    return child
  }

  /**
   * One more joins, and is up when this resolves; gives its name. Undefined: Ctrl-C has ended its process, which cannot
   * ignore that before it is loaded. Any other end is a loss.
   */
  join(system: System, name = `node-${this.names.length + 1}`): Promise<string | undefined> {
    const child = this.#start(name)
    return new Promise((done, fail) => {
      const onExit = (): void => {
        if (child.signalCode === 'SIGINT') return done(undefined)
        const loss = { text: `${name} has ended instead of joining: ${howEnded(child)}` }
        this.#tell({ kind: 'lost', loss })
        fail(lost(loss))
      }
      child.once('exit', onExit)
      system.on('nodeChanged', ({ node, to }) => {
        if (node !== name || to !== 'up') return
        child.off('exit', onExit)
        done(name)
      })
    })
  }
  /** One leaves, by default the last of those that were there from the start; resolves when it has. */
  async leave(name = this.names.at(-1)!): Promise<string> {
    const child = this.#children.get(name)!
    const left = new Promise<void>((done, fail) => {
      this.listen(({ kind }) => kind === 'left' && done())
      child.once('exit', () => fail(lost({ text: `${name} has ended instead of leaving: ${howEnded(child)}` })))
    })
    child.send('leave')
    await left
    this.#children.delete(name)
    await ended(child)
    return name
  }

  /** What makes this process the first node. */
  get self(): { node?: NodeOptions } {
    return this.names.length === 0 ? {} : { node: this.#options(this.names[0]!) }
  }
  #options(name: string): NodeOptions {
    // others may use that server, too
    if (this.#over !== undefined)
      return { name, cluster: basename(this.#folder!), over: nats({ servers: this.#over }), within: WITHIN }
    const address = (of: string): string => `unix:${join(this.#folder!, of)}`
    const first = this.names[0]!
    const others = name === first ? [] : [address(first)]
    return { name, cluster: 'demo', listen: address(name), join: others, within: WITHIN }
  }

  /** The listener hears what the others tell from now on, and that one of them is down, or was before. */
  listen(listener: (what: FromNode) => void): void {
    this.#listeners.push(listener)
    if (this.#loss !== undefined) listener(this.#loss)
  }
  /**
   * What the work gives; but once a node is lost, it rejects with the refusal that tells of that, as all else follows
   * from it.
   */
  async unlessLost<T>(work: Promise<T>): Promise<T> {
    const loss = new Promise<never>((_, fail) => {
      this.listen(what => what.kind === 'lost' && fail(lost(what.loss)))
    })
    try {
      return await Promise.race([work, loss])
    } catch (error) {
      await Promise.race([loss, sleep(KNOWN_WITHIN)]) // others may notice sooner that a node has gone
      throw error
    }
  }
  #tell(what: FromNode): void {
    if (what.kind === 'lost') this.#loss ??= what
    for (const listener of this.#listeners) listener(what)
  }

  /** Resolves when all are there; rejects with a refusal when one of them has ended. */
  together(system: System): Promise<void> {
    return new Promise((done, fail) => {
      for (const [name, child] of this.#children) {
        const ended = (): void => fail(lost({ text: `${name} has ended: ${howEnded(child)}` }))
        if (hasEnded(child)) ended()
        else child.once('exit', ended)
      }
      const look = (): void => {
        const up = system.nodes().filter(({ state }) => state === 'up')
        if (up.length >= this.names.length) done()
      }
      system.on('nodeChanged', ({ node, to, why }) => {
        look()
        const text = `${node} is down (${why}); its airports are lost, so start again`
        if (to === 'down') this.#tell({ kind: 'lost', loss: { text } })
      })
      system.on('minority', () => {}) // its nodes are back, or will be down
      system.on('expelled', ({ why }) => {
        this.#tell({ kind: 'lost', loss: { text: `the other nodes go on without this process: ${why}` } })
      })
      look()
    })
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([...this.#children.values()].map(ended))
    if (this.#folder !== undefined) rmSync(this.#folder, { recursive: true, force: true })
  }
}

async function ended(child: ChildProcess): Promise<void> {
  if (hasEnded(child)) return
  const gone = new Promise(done => child.once('exit', done))
  if (child.connected) child.disconnect()
  const late = setTimeout(() => child.kill('SIGKILL'), END_WITHIN)
  await gone
  clearTimeout(late)
}
/** What this process has compiled, they need not compile again: it is most of their start. */
function compiled(): string | undefined {
  const directory = getCompileCacheDir()
  return directory && dirname(directory)
}
const hasEnded = (child: ChildProcess): boolean => child.exitCode !== null || child.signalCode !== null
const howEnded = (child: ChildProcess): string => child.signalCode ?? `exit code ${child.exitCode}`

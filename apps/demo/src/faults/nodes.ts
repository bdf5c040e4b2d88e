// Starts and stops the processes of `--nodes`: this one and its children, connected by Unix sockets or NATS.
//
// Invariants:
// - This process is the first node. It founds the cluster, and is the only one that prints.
// - No child outlives it, even if it is killed: each exits when the channel to its parent closes (`node.ts`).
// - The sockets are in a temporary folder, which is removed at the end.
import { type ChildProcess, fork } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import { getCompileCacheDir } from 'node:module'
import { tmpdir } from 'node:os'
import { basename, dirname, join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import type { NodeOptions, System } from '@troupe/actors'
import { nats } from '@troupe/actors/nats'
import { lossError } from './losses.ts'
import type { FromNode, NodeTask } from './node.ts'

/** How long a node may take to join. Many may start at once, on few cores. */
const JOIN_TIMEOUT_MS = 30_000
/** A child that has not exited after this time is killed. */
const EXIT_TIMEOUT_MS = 2_000
/** How long to wait after a failure for the report of a node loss that may have caused it. */
const LOSS_REPORT_MS = 1_000
const { NATS_URL = 'nats://127.0.0.1:4222' } = process.env

export class Nodes implements AsyncDisposable {
  /** The names of the initial nodes, this process first. Empty if this process runs alone, without a cluster. */
  readonly names: readonly string[]
  readonly #folder: string | undefined
  readonly #children = new Map<string, ChildProcess>()
  readonly #threads: number
  readonly #over: string | undefined
  readonly #listeners: ((what: FromNode) => void)[] = []
  #loss: FromNode | undefined = undefined

  /**
   * Starts `count` - 1 children with `threads` threads each. With `open`, even a single node forms a cluster, so that
   * others can join later. `over` is the value of `--over`.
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
      env: { ...process.env, NODE_COMPILE_CACHE: compileCacheDir() },
      serialization: 'advanced',
    })
    child.on('message', message => this.#notify(message as FromNode))
    this.#children.set(name, child)
    return child
  }

  /**
   * Starts one more node, and resolves with its name once it is up. Resolves with undefined if Ctrl-C killed the
   * process before it could ignore the signal. Any other exit is reported as a lost node.
   */
  join(system: System, name = `node-${this.names.length + 1}`): Promise<string | undefined> {
    const child = this.#start(name)
    return new Promise((done, fail) => {
      const onExit = (): void => {
        if (child.signalCode === 'SIGINT') return done(undefined)
        const loss = { text: `${name} has ended instead of joining: ${howEnded(child)}` }
        this.#notify({ kind: 'lost', loss })
        fail(lossError(loss))
      }
      child.once('exit', onExit)
      system.on('nodeChanged', ({ node, to }) => {
        if (node !== name || to !== 'up') return
        child.off('exit', onExit)
        done(name)
      })
    })
  }
  /** Makes a node leave, by default the last of the initial nodes. Resolves with its name once it has left. */
  async leave(name = this.names.at(-1)!): Promise<string> {
    const child = this.#children.get(name)!
    const left = new Promise<void>((done, fail) => {
      this.listen(({ kind }) => kind === 'left' && done())
      child.once('exit', () => fail(lossError({ text: `${name} has ended instead of leaving: ${howEnded(child)}` })))
    })
    child.send('leave')
    await left
    this.#children.delete(name)
    await ended(child)
    return name
  }

  /** The options for `createSystem` that make this process the first node. */
  get self(): { node?: NodeOptions } {
    return this.names.length === 0 ? {} : { node: this.#options(this.names[0]!) }
  }
  #options(name: string): NodeOptions {
    // a unique cluster name, since other programs may use the same NATS server
    if (this.#over !== undefined)
      return { name, cluster: basename(this.#folder!), over: nats({ servers: this.#over }), within: JOIN_TIMEOUT_MS }
    const address = (of: string): string => `unix:${join(this.#folder!, of)}`
    const first = this.names[0]!
    const others = name === first ? [] : [address(first)]
    return { name, cluster: 'demo', listen: address(name), join: others, within: JOIN_TIMEOUT_MS }
  }

  /** Subscribes to the children's messages and to losses of nodes. An earlier loss is delivered at once. */
  listen(listener: (what: FromNode) => void): void {
    this.#listeners.push(listener)
    if (this.#loss !== undefined) listener(this.#loss)
  }
  /**
   * Returns the result of `work`. If a node is lost, rejects with that loss instead, since it causes any other failure.
   */
  async unlessLost<T>(work: Promise<T>): Promise<T> {
    const loss = new Promise<never>((_, fail) => {
      this.listen(what => what.kind === 'lost' && fail(lossError(what.loss)))
    })
    try {
      return await Promise.race([work, loss])
    } catch (error) {
      await Promise.race([loss, sleep(LOSS_REPORT_MS)]) // the work may fail before the loss of the node is reported
      throw error
    }
  }
  #notify(what: FromNode): void {
    if (what.kind === 'lost') this.#loss ??= what
    for (const listener of this.#listeners) listener(what)
  }

  /** Resolves when all nodes are up. Rejects with a refusal if a child exits first. */
  together(system: System): Promise<void> {
    return new Promise((done, fail) => {
      for (const [name, child] of this.#children) {
        const ended = (): void => fail(lossError({ text: `${name} has ended: ${howEnded(child)}` }))
        if (hasEnded(child)) ended()
        else child.once('exit', ended)
      }
      const checkAllUp = (): void => {
        const up = system.nodes().filter(({ state }) => state === 'up')
        if (up.length >= this.names.length) done()
      }
      system.on('nodeChanged', ({ node, to, why }) => {
        checkAllUp()
        const text = `${node} is down (${why}); its airports are lost, so start again`
        if (to === 'down') this.#notify({ kind: 'lost', loss: { text } })
      })
      system.on('minority', () => {}) // the missing nodes will return, or be reported as down
      system.on('expelled', ({ why }) => {
        this.#notify({ kind: 'lost', loss: { text: `the other nodes go on without this process: ${why}` } })
      })
      checkAllUp()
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
  const late = setTimeout(() => child.kill('SIGKILL'), EXIT_TIMEOUT_MS)
  await gone
  clearTimeout(late)
}
/** Returns this process's compile cache, for the children to share. Compiling is most of their startup time. */
function compileCacheDir(): string | undefined {
  const directory = getCompileCacheDir()
  return directory && dirname(directory)
}
const hasEnded = (child: ChildProcess): boolean => child.exitCode !== null || child.signalCode !== null
const howEnded = (child: ChildProcess): string => child.signalCode ?? `exit code ${child.exitCode}`

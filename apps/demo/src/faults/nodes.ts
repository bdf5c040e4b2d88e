// The nodes of `--nodes` with airports in memory: this process and its children (`node.ts`).
//
// Invariants:
// - This process is the first node. It founds the cluster, and is the only one that prints.
// - These airports do not survive their node, so the loss of a node is reported, and ends the replay.
import type { ChildProcess } from 'node:child_process'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import type { NodeOptions, System } from '@troupe/actors'
import { lossError } from './losses.ts'
import type { FromNode, NodeTask } from './node.ts'
import { hasEnded, howEnded, nodeName, NodeProcesses } from './processes.ts'

/** How long to wait after a failure for the report of a node loss that may have caused it. */
const LOSS_REPORT_MS = 1_000

export class Nodes implements AsyncDisposable {
  /** The names of the initial nodes, this process first. Empty if this process runs alone, without a cluster. */
  readonly names: readonly string[]
  readonly #processes: NodeProcesses | undefined
  readonly #children = new Map<string, ChildProcess>()
  readonly #threads: number
  readonly #listeners: ((what: FromNode) => void)[] = []
  #loss: FromNode | undefined = undefined

  /** Starts `count` - 1 children with `threads` threads each. `over` is the value of `--over`. */
  constructor(count: number, threads: number, over?: string) {
    this.names = count === 1 ? [] : Array.from({ length: count }, (_, n) => nodeName(n + 1))
    this.#processes = count === 1 ? undefined : new NodeProcesses(join(import.meta.dirname, 'node.ts'), over)
    this.#threads = threads
    for (const name of this.names.slice(1)) this.#start(name)
  }
  #start(name: string): ChildProcess {
    const processes = this.#processes!
    const task: NodeTask = { threads: this.#threads, node: processes.optionsOf(name), folder: processes.folder }
    const child = processes.start(task)
    child.on('message', message => this.#notify(message as FromNode))
    this.#children.set(name, child)
    return child
  }

  /**
   * Starts one more node, and resolves with its name once it is up. Resolves with undefined if Ctrl-C killed the
   * process before it could ignore the signal. Any other exit is reported as a lost node.
   */
  join(system: System): Promise<string | undefined> {
    const name = nodeName(this.names.length + 1)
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
  /** Makes the last of the initial nodes leave. Resolves with its name once it has left. */
  async leave(): Promise<string> {
    const name = this.names.at(-1)!
    const child = this.#children.get(name)!
    const left = new Promise<void>((done, fail) => {
      this.listen(({ kind }) => kind === 'left' && done())
      child.once('exit', () => fail(lossError({ text: `${name} has ended instead of leaving: ${howEnded(child)}` })))
    })
    child.send('leave')
    await left
    this.#children.delete(name)
    await this.#processes!.stop(child)
    return name
  }

  /** The options for `createSystem` that make this process the first node. */
  get self(): { node?: NodeOptions } {
    return this.#processes === undefined ? {} : { node: this.#processes.optionsOf(this.names[0]!) }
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
    await this.#processes?.[Symbol.asyncDispose]()
  }
}

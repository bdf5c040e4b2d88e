// Starts and stops the child processes of a cluster, and gives each node its address: a Unix socket, or NATS.
//
// Invariants:
// - No child outlives this process, even if it is killed: each program exits when the channel to its parent closes.
// - The sockets are in a temporary folder, which is removed at the end.
import { type ChildProcess, fork } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import { getCompileCacheDir } from 'node:module'
import { tmpdir } from 'node:os'
import { basename, dirname, join } from 'node:path'
import type { AutoNodeOptions, NodeOptions } from '@troupe/actors'
import { nats } from '@troupe/actors/nats'

/** How long a node may take to join. Many may start at once, on few cores. */
const JOIN_TIMEOUT_MS = 30_000
/** A child that has not exited after this time is killed. */
const EXIT_TIMEOUT_MS = 2_000
const { NATS_URL = 'nats://127.0.0.1:4222' } = process.env

export const nodeName = (number: number): string => `node-${number}`
/** The node of this process, which founds the cluster. */
export const FIRST_NODE = nodeName(1)

export class NodeProcesses implements AsyncDisposable {
  readonly folder = mkdtempSync(join(tmpdir(), 'troupe-demo-'))
  readonly #program: string
  readonly #natsUrl: string | undefined
  readonly #running = new Set<ChildProcess>()
  #isClosed = false

  /** Each child runs the module `program`. `over` is the value of `--over`. */
  constructor(program: string, over: string | undefined) {
    this.#program = program
    this.#natsUrl = over === 'nats' ? NATS_URL : over
  }

  /** Returns the option `node` of `createSystem` for the node of this name. */
  optionsOf(name: string): NodeOptions {
    const within = JOIN_TIMEOUT_MS
    // a unique cluster name, since other programs may use the same NATS server
    if (this.#natsUrl !== undefined)
      return { name, cluster: basename(this.folder), over: nats({ servers: this.#natsUrl }), expect: 1, within }
    const others = name === FIRST_NODE ? [] : [this.#addressOf(FIRST_NODE)]
    return { name, cluster: 'demo', listen: this.#addressOf(name), join: others, within }
  }
  /** The same for a node that finds the others in its database. It keeps its Unix socket, which the demo can cut. */
  autoOptionsOf(name: string): AutoNodeOptions {
    return { auto: true, name, cluster: 'demo', listen: this.#addressOf(name) }
  }
  #addressOf(name: string): string {
    return `unix:${join(this.folder, name)}`
  }

  /** Starts a child, which gets `task` as JSON on its command line. Other users can read that, but not `env`. */
  start(task: object, { flags = [], env }: { flags?: string[]; env?: NodeJS.ProcessEnv } = {}): ChildProcess {
    if (this.#isClosed) throw new Error('the demo is ending, and starts no more nodes')
    const child = fork(this.#program, [JSON.stringify(task)], {
      execArgv: [...process.execArgv, ...flags],
      stdio: ['ignore', 'ignore', 'inherit', 'ipc'],
      env: { ...process.env, ...env, NODE_COMPILE_CACHE: compileCacheDir() },
      serialization: 'advanced',
    })
    this.#running.add(child)
    child.once('exit', () => this.#running.delete(child))
    return child
  }

  /** Asks a child to exit, or kills it at once, and resolves when it has ended. */
  async stop(child: ChildProcess, how: 'ask' | 'kill' = 'ask'): Promise<void> {
    if (hasEnded(child)) return
    const exited = new Promise(done => child.once('exit', done))
    if (how === 'kill') child.kill('SIGKILL')
    else if (child.connected) child.disconnect()
    const timer = setTimeout(() => child.kill('SIGKILL'), EXIT_TIMEOUT_MS)
    await exited
    clearTimeout(timer)
  }

  /** Ends all children, and starts no more. */
  async stopAll(how?: 'ask' | 'kill'): Promise<void> {
    this.#isClosed = true
    await Promise.all([...this.#running].map(child => this.stop(child, how)))
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.stopAll()
    rmSync(this.folder, { recursive: true, force: true, maxRetries: 5 })
  }
}

/** Returns this process's compile cache, for the children to share. Compiling is most of their startup time. */
function compileCacheDir(): string | undefined {
  const directory = getCompileCacheDir()
  return directory && dirname(directory)
}
export const hasEnded = (child: ChildProcess): boolean => child.exitCode !== null || child.signalCode !== null
export const howEnded = (child: ChildProcess): string => child.signalCode ?? `exit code ${child.exitCode}`

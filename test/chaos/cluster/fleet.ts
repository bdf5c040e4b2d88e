// The processes of `pnpm chaos cluster`, kept as an orchestrator keeps containers: none is ever restarted in place.
import { TestProcess } from '../../harness/processes.ts'
import { PORT } from './actors.ts'
import { Port } from './network.ts'

export interface FleetNode {
  readonly process: TestProcess
  readonly port: Port
  readonly url: string
}

/**
 * Gives a process a network, and a TMPDIR that no other can see. Nodes that find each other's Unix sockets would talk
 * past a cut.
 */
const ISOLATE = ['--net', '--mount', 'sh', '-c', 'mount -t tmpfs tmpfs "$TMPDIR" && exec "$@"', 'sh']

export class Fleet {
  readonly #env: NodeJS.ProcessEnv
  readonly #started: TestProcess[] = []
  readonly #ready = new Set<FleetNode>()

  constructor(env: NodeJS.ProcessEnv) {
    this.#env = env
  }

  /** The nodes that get requests, the oldest first. Frozen and cut-off ones are among them. */
  get nodes(): FleetNode[] {
    return [...this.#ready].filter(({ process }) => !process.hasEnded)
  }
  /** What each process has printed. */
  get logs(): string[] {
    return this.#started.map(({ stderr }) => stderr)
  }

  /** Starts nodes at the same time, until there are so many. */
  async growTo(count: number): Promise<void> {
    await Promise.all(Array.from({ length: Math.max(0, count - this.nodes.length) }, () => this.add()))
  }
  /** Starts a node, which does not reach those of `apartFrom`. */
  async add(apartFrom: readonly FleetNode[] = []): Promise<void> {
    const options = { env: this.#env, quiet: true, execPath: 'unshare', execArgv: [...ISOLATE, process.execPath] }
    const child = new TestProcess(new URL('process.ts', import.meta.url), [], options)
    const number = this.#started.push(child)
    await child.next()
    const port = new Port(child.pid, number)
    port.drop(apartFrom.map(node => node.port.host))
    await child.ask('start')
    this.#ready.add({ process: child, port, url: `http://${port.host}:${PORT}` })
  }

  /** Takes a node out of the balancer. */
  withdraw(node: FleetNode): void {
    this.#ready.delete(node)
  }
  /** Takes a node out of the balancer, and sends it SIGTERM while its requests run. Rejects unless it ends in order. */
  async stop(node: FleetNode): Promise<void> {
    this.withdraw(node)
    await node.process.kill('SIGTERM')
    const status = await node.process.ended
    if (status !== 0) throw new Error(`${node.port.host} ended with ${status} after SIGTERM`)
  }

  async close(): Promise<void> {
    await Promise.all(this.#started.map(child => child.kill()))
  }
}

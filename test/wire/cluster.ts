// Runs a cluster of three nodes through calls, a move, a backup, a leave, a restart and a kill, under the recorder.
import { type ChildProcess, fork } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { JETSTREAM, NatsServer } from '../../packages/actors/test/fixtures/nats-server.ts'
import type { Step } from './node.ts'

/** The sorted property names of an object, with `=value` behind those that say which kind of object it is. */
export type Shape = readonly string[]

class NodeProcess {
  readonly #child: ChildProcess
  readonly #exit: Promise<unknown>
  #stderr = ''

  constructor(name: string, servers: string, folder: string) {
    this.#child = fork(join(import.meta.dirname, 'node.ts'), [name, servers, folder], {
      // without NODE_OPTIONS the node runs on the sources: the built packages have their own copy of msgpackr
      env: { ...process.env, NODE_OPTIONS: '', WIRE_SHAPES: join(folder, 'shapes') },
      execArgv: ['--import', new URL('recorder.ts', import.meta.url).href],
      stdio: ['ignore', 'ignore', 'pipe', 'ipc'],
    })
    this.#child.stderr!.on('data', text => (this.#stderr += String(text)))
    this.#exit = once(this.#child, 'close')
  }
  async answer(): Promise<void> {
    const hasEnded = await Promise.race([once(this.#child, 'message').then(() => false), this.#exit.then(() => true)])
    if (hasEnded) throw new Error(`a node has ended:\n${this.#stderr}`)
  }
  async run(step: Step): Promise<void> {
    this.#child.send(step)
    await this.answer()
  }
  async kill(): Promise<void> {
    this.#child.kill('SIGKILL')
    await this.#exit
  }
}

/** The shapes of all objects that the nodes have exchanged or stored in one run. */
export async function recordShapes(): Promise<Shape[]> {
  const folder = mkdtempSync(join(tmpdir(), 'troupe-wire-'))
  const server = await NatsServer.start(JETSTREAM)
  const nodes: NodeProcess[] = []
  const start = async (number: number): Promise<NodeProcess> => {
    const node = new NodeProcess(`node-${number}`, server.url, folder)
    nodes.push(node)
    await node.answer()
    return node
  }
  try {
    const first = await start(1)
    const [second, third] = await Promise.all([start(2), start(3)])
    for (const node of [first, second, third]) await node.run('call')
    for (const step of ['move', 'store', 'replace'] as const) await first.run(step)
    await first.run('leave')
    await first.kill()
    const restarted = await start(1)
    await restarted.run('whole')
    await second.kill()
    await restarted.run('survive')
    const lines = new Set(readFileSync(join(folder, 'shapes'), 'utf8').trim().split('\n'))
    return Array.from(lines, line => line.split(' '))
  } finally {
    await Promise.all(nodes.map(node => node.kill()))
    await server.close()
    rmSync(folder, { recursive: true, force: true })
  }
}

/** Whether some object had all fields of `shape`. It may have had more: a later release can add fields. */
export function covers(shapes: readonly Shape[], shape: Shape): boolean {
  return shapes.some(other => shape.every(field => other.includes(field)))
}

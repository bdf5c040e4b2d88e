// Takes one row on three processes through its phases: creation, a burst, a kill, that node's return, and rest.
//
// Invariants: each phase but the last calls every item once and checks the answer. No phase waits for the cluster to
// settle first. The run ends with the first phase in which a call fails.
import { type ChildProcess, fork } from 'node:child_process'
import { once } from 'node:events'
import { setTimeout as sleep } from 'node:timers/promises'
import { folder } from '../peers/processes.ts'
import { NODES, type Request, type RoundResult, type Settings, type Usage } from './settings.ts'

/** The calls in flight while the items are created. All later phases make their calls at once. */
const CREATION_WIDTH = 64
const OPEN_TIMEOUT_MS = 180_000
const REST_MS = 1_000

/** Processor time and memory are sums over the running nodes. */
export interface Phase extends RoundResult, Usage {
  readonly name: string
  readonly ms: number
}

class Nodes {
  readonly #running = new Map<string, ChildProcess>()
  readonly #args: string[]

  constructor(settings: Settings) {
    this.#args = [folder(), JSON.stringify(settings)]
  }
  get names(): string[] {
    return NODES.filter(name => this.#running.has(name))
  }
  async start(names: readonly string[]): Promise<void> {
    const program = new URL('./node.ts', import.meta.url)
    for (const name of names) this.#running.set(name, fork(program, [name, ...this.#args]))
    await Promise.all(names.map(name => this.#nextMessage(name)))
  }
  async open(names: readonly string[]): Promise<void> {
    const opened = Promise.all(names.map(name => this.ask(name, 'open')))
    if ((await Promise.race([opened, sleep(OPEN_TIMEOUT_MS, 'late', { ref: false })])) === 'late')
      throw new Error(`the nodes have not opened the row within ${OPEN_TIMEOUT_MS / 1_000} s`)
  }
  async kill(names: readonly string[]): Promise<void> {
    const children = names.map(name => this.#running.get(name)!)
    for (const name of names) this.#running.delete(name)
    await Promise.all(children.filter(child => child.kill('SIGKILL')).map(child => once(child, 'exit')))
  }
  async takeUsage(): Promise<Usage> {
    const all = await Promise.all(this.names.map(name => this.ask<Usage>(name, 'usage')))
    const sum = (key: keyof Usage): number => all.reduce((total, usage) => total + usage[key], 0)
    return { cpuMs: sum('cpuMs'), residentBytes: sum('residentBytes') }
  }
  ask<T>(name: string, request: Request): Promise<T> {
    this.#running.get(name)!.send(request)
    return this.#nextMessage(name)
  }
  #nextMessage<T>(name: string): Promise<T> {
    const child = this.#running.get(name)!
    return new Promise((resolve, reject) => {
      const ended = (): void => reject(new Error(`node ${name} has ended by itself`))
      child.once('exit', ended).once('message', message => {
        child.off('exit', ended)
        resolve(message as T)
      })
    })
  }
}

/** Yields each phase when it has ended. Throws after a phase with failed calls. */
export async function* runPhases(settings: Settings): AsyncGenerator<Phase> {
  const { size, awake = size, victim = NODES[0]! } = settings
  const caller = NODES[(NODES.indexOf(victim) + 1) % NODES.length]!
  const nodes = new Nodes(settings)
  let number = 0
  const callAll = (count = awake, width = count): Promise<RoundResult> => {
    const peers = nodes.names.filter(name => name !== caller)
    const killed = peers.includes(victim) ? undefined : victim
    return nodes.ask(caller, { number: ++number, count, width, peers, killed })
  }
  const startAndCall = async (names: readonly string[]): Promise<RoundResult> => {
    await nodes.start(names)
    await nodes.open(names)
    return await callAll()
  }
  const phases = {
    create: () => nodes.open(NODES).then(() => callAll(size, CREATION_WIDTH)),
    burst: () => callAll(),
    kill: () => nodes.kill([victim]).then(() => callAll()),
    return: () => startAndCall([victim]),
    ...(settings.restart && { restart: () => nodes.kill(NODES).then(() => startAndCall(NODES)) }),
    rest: () => sleep<RoundResult>(REST_MS, { failed: 0, unrelatedMs: 0 }),
  }
  try {
    await nodes.start(NODES)
    await nodes.takeUsage()
    for (const [name, run] of Object.entries(phases)) {
      const start = performance.now()
      const result = await run()
      yield { name, ...result, ms: performance.now() - start, ...(await nodes.takeUsage()) }
      if (result.failed > 0)
        throw new Error(`${name}: ${result.failed} calls failed. The first: ${result.firstFailure}`)
    }
  } finally {
    await nodes.kill(nodes.names)
  }
}

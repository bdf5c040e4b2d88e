// Takes one row on three processes through its phases: creation, a burst, a kill, that node's return, and rest.
// A recipe has a leave and a join instead.
//
// Invariants: each phase but `rest` calls every item and checks the answer. No phase waits for the cluster to
// settle first. The run ends with the first phase in which a call fails.
import { type ChildProcess, fork } from 'node:child_process'
import { once } from 'node:events'
import { setTimeout as sleep } from 'node:timers/promises'
import { postgresUrl } from '../peers/postgres.ts'
import { folder } from '../peers/processes.ts'
import {
  isRecipe,
  needsPostgres,
  NODES,
  type Request,
  type RoundResult,
  type Settings,
  type Usage,
} from './settings.ts'

/** The calls in flight while the items are created. Except in recipes, all later phases make their calls at once. */
const CREATION_WIDTH = 64
const OPEN_TIMEOUT_MS = 180_000
const REST_MS = 1_000
/** A recipe rests for 1 ms a key, but at most for the interval at which subscriptions are checked. */
const MAX_RECIPE_REST_MS = 10_000

/** Processor time and memory are sums over the running nodes. */
export interface Phase extends RoundResult, Usage {
  readonly name: string
  readonly ms: number
}

type Phases = Record<string, () => Promise<RoundResult>>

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

const rest = (ms: number): Promise<RoundResult> => sleep(ms, { failed: 0, unrelatedMs: 0 })

function recipePhases(nodes: Nodes, size: number, victim: string, callAll: () => Promise<RoundResult>): Phases {
  return {
    create: () => nodes.open(NODES).then(callAll),
    calls: callAll,
    rest: () => rest(Math.min(size, MAX_RECIPE_REST_MS)),
    leave: async () => (await Promise.all([callAll(), nodes.ask(victim, 'leave')]))[0],
    /** Calls all keys again and again, until no more of them arrive at the new node. */
    async join() {
      await nodes.kill([victim])
      await nodes.start([victim])
      await nodes.open([victim])
      for (let [arrived, unrelatedMs] = [-1, 0]; ; await rest(Math.min(size, REST_MS))) {
        const result = await callAll()
        const keys = result.keysByNode![victim] ?? 0
        unrelatedMs = Math.max(unrelatedMs, result.unrelatedMs)
        if (result.failed > 0 || keys <= arrived) return { ...result, unrelatedMs }
        arrived = keys
      }
    },
  }
}

/** Yields each phase when it has ended. Throws after a phase with failed calls. */
export async function* runPhases(settings: Settings): AsyncGenerator<Phase> {
  const { size, awake = size, victim = NODES[0]! } = settings
  const caller = NODES[(NODES.indexOf(victim) + 1) % NODES.length]!
  const nodes = new Nodes({ ...settings, postgres: needsPostgres(settings.row) ? await postgresUrl() : undefined })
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
  const crashPhases: Phases = {
    create: () => nodes.open(NODES).then(() => callAll(size, CREATION_WIDTH)),
    burst: () => callAll(),
    kill: () => nodes.kill([victim]).then(() => callAll()),
    return: () => startAndCall([victim]),
    ...(settings.restart && { restart: () => nodes.kill(NODES).then(() => startAndCall(NODES)) }),
    rest: () => rest(REST_MS),
  }
  const phases = isRecipe(settings.row)
    ? recipePhases(nodes, size, victim, () => callAll(size, CREATION_WIDTH))
    : crashPhases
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

// Runs one cell of the overload table in virtual time.
import { simulate, simulateNodes, type Simulation } from '@troupe/actors/testing'
import { onTestFinished } from 'vitest'
import { MemoryStore, SimDatabase } from '../../packages/actors/test/fixtures/store-access.ts'
import { type Caller, capacityOf, checkResponse, flood, type FloodResult, missedGoals, requestWithin } from './load.ts'
import { ROW_MS, serve, SUBJECTS } from './subjects.ts'

export const OPTIONS = { threads: 1, latency: 1, steps: Infinity } as const

/** Makes the database work on one key after another. */
export function throttleStore(sim: Simulation, rowMs: number = ROW_MS): void {
  const original = Object.getOwnPropertyDescriptor(SimDatabase.prototype, 'exchange')!
  onTestFinished(() => void Object.defineProperty(SimDatabase.prototype, 'exchange', original))
  let queue = Promise.resolve()
  SimDatabase.prototype.exchange = async function (batch) {
    const rows = batch.operations.flatMap(one => [one, ...(('others' in one && one.others) || [])])
    await (queue = queue.then(() => sim.sleep(rows.length * rowMs)))
    return await MemoryStore.prototype.exchange.call(this, batch)
  }
}

/** Resolves with the goals that the cell has missed. */
export async function runCell(name: string, way: string, times: number, rowMs: number = ROW_MS): Promise<string[]> {
  return missedGoals(times, await floodCell(name, way, times, { rowMs }))
}

interface CellOptions {
  readonly rowMs: number
  readonly threads?: number
  /** How many callers measure the capacity. */
  readonly clients?: number
  readonly seed?: number
  /** The multiple of a flood that comes first, and whose calm end leads straight into the measured one. */
  readonly earlierTimes?: number
}

export function floodCell(name: string, way: string, times: number, cell: CellOptions): Promise<FloodResult> {
  const { rowMs, threads, clients, seed = 1, earlierTimes } = cell
  const subject = SUBJECTS[name]!
  const run = async (sim: Simulation, ...others: Simulation[]): Promise<FloodResult> => {
    for (const system of [sim, ...others]) system.on('storeChanged', () => {}).on('fault', () => {})
    const service = await serve(sim, subject)
    for (const other of others) await subject.open(other)
    await sim.sleep(5_000)
    throttleStore(sim, rowMs)
    const caller: Caller = () => {
      const key = service.nextKey()
      const url = `http://localhost${service.pathOf(key)}`
      if (way === 'ref') return deadline => service.byRef(key, deadline)
      return async deadline => {
        const response = await service.api.fetch(new Request(url, requestWithin(deadline)))
        checkResponse(response.status, response.headers.has('retry-after'), await response.text())
      }
    }
    const capacity = await capacityOf(sim, caller, clients)
    await (earlierTimes === undefined ? sim.sleep(5_000) : flood(sim, caller, capacity, earlierTimes))
    return await flood(sim, caller, capacity, times)
  }
  const options = { ...OPTIONS, threads: threads ?? subject.threads ?? 1 }
  if (subject.nodes === undefined) return simulate(seed, run, options)
  return simulateNodes(seed, cluster => run(cluster.system('a'), cluster.system('b'), cluster.system('c')), options)
}

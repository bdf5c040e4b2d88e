// Runs a program of the manual in disturbed simulations: `node stage.ts PROGRAM NODES THREADS FIRST-SEED SEEDS`.
// With 0 nodes there is no cluster. manual.processes.slow.test.ts has made the program's body a function, and lets it import `createSystem` and
// `setTimeout` from here. Each program needs a process, because nodes find behaviors by their names.
import { simulate, simulateNodes, type Simulation } from '@troupe/actors/testing'
import { strictEqual } from 'node:assert'
import { once } from 'node:events'
import { pathToFileURL } from 'node:url'
import { format } from 'node:util'

interface Program {
  readonly main: () => Promise<void>
  readonly PRINTS: string
  readonly EVICTS: boolean
}

/** A seed takes from 10 ms to seconds. So that no program outlasts its test, a long search ends after this CPU time. */
const MAX_CPU_MS = 30_000
const MIN_SEEDS = 3

let latest: Simulation
let start: (index: number) => Promise<Simulation>
let systems = 0

export async function createSystem(): Promise<Simulation> {
  return (latest = await start(systems++))
}
export async function setTimeout<T>(ms: number, value: T, { signal }: { signal?: AbortSignal } = {}): Promise<T> {
  signal?.throwIfAborted()
  await (signal === undefined ? latest.sleep(ms) : Promise.race([latest.sleep(ms), once(signal, 'abort')]))
  signal?.throwIfAborted()
  return value
}

async function perform({ main, PRINTS }: Program, first: Simulation, next: typeof start): Promise<void> {
  let printed = ''
  console.log = (...values) => void (printed += `${format(...values)}\n`)
  systems = 0
  start = async index => (index === 0 ? first : await next(index))
  await main()
  strictEqual(printed, PRINTS)
}

async function search([file, ...numbers]: string[]): Promise<void> {
  const [nodes, threads, first, seeds] = numbers.map(Number) as [number, number, number, number]
  const program = (await import(pathToFileURL(file!).href)) as Program
  const options = { threads, disturb: { evictions: program.EVICTS } }
  for (let seed = first; seed < first + seeds; seed++) {
    if (seed >= first + MIN_SEEDS && process.cpuUsage().user / 1_000 > MAX_CPU_MS)
      return void process.stdout.write(`${seed - first} of ${seeds} seeds`)
    if (nodes === 0) await simulate(seed, sim => perform(program, sim, async () => latest.restart()), options)
    else {
      await simulateNodes(
        seed,
        cluster => perform(program, cluster.system('a'), index => cluster.join(`a${index}`, { threads })),
        {
          ...options,
          nodes,
        },
      )
    }
  }
}

// Not awaited, because the program imports this module.
search(process.argv.slice(2)).catch((error: Error) => {
  console.error(error.message)
  process.exit(1)
})

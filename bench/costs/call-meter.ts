// Counts the calls of Troupe's functions on one thread, with V8's coverage counters.
import { Session } from 'node:inspector/promises'
import { behavior, offload } from '@troupe/actors'

let session: Session | undefined

/** Returns `[function, calls][]` since the last read. It is JSON, as encoding a list would add to the next count. */
async function read(): Promise<string> {
  if (session === undefined) {
    session = new Session()
    session.connect()
    await session.post('Profiler.enable')
    await session.post('Profiler.startPreciseCoverage', { callCount: true })
  }
  const { result } = await session.post('Profiler.takePreciseCoverage')
  const functions = result.filter(({ url }) => /\/packages\/\w+\/dist\//.test(url)).flatMap(file => file.functions)
  return JSON.stringify(functions.map(({ functionName, ranges }) => [functionName, ranges[0]!.count]))
}

export const callMeter = behavior(import.meta, { name: 'call meter', state: () => ({}), handlers: { read } })
/** The meter of the one thread that `run` has here. */
export const runMeter = offload(import.meta, 'run meter', read)

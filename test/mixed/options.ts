// Actors of one behavior that differ only in their options, for a mixed cluster: wrapped actors, and the supervisors of
// replicated keys.
//
// Invariant: earlier releases load this file too, so it uses only what they have.
import { type Ref, type System, wrapper } from '@troupe/actors'
import { replicas, replicated } from '@troupe/paxos'
import { sharded } from '@troupe/ring'
import { tally } from './actors.ts'

export const KEYS: readonly string[] = Array.from({ length: 12 }, (_, at) => `k${at}`)
const DEADLINE_MS = 20_000

const labelled = wrapper(import.meta, {
  name: 'labelled',
  state: (label: string) => ({ label }),
  around: (_ctx, call, next) => next(call),
  handlers: {
    label: ctx => ctx.state.label,
    restart() {
      throw new Error('restart')
    },
  },
})

/** Spawns actors on this node, each with its name as its option. */
export async function spawnLabelled(system: System, names: readonly string[]): Promise<void> {
  await Promise.all(names.map(name => system.spawn(labelled(tally, name), undefined, { name })))
}
/** Returns the option of each actor. The restart makes the wrapper's state from that option again. */
export async function labels(system: System, names: readonly string[]): Promise<string[]> {
  system.on('fault', () => {})
  const labelOf = async (name: string): Promise<string> => {
    const ref = (await system.lookup(labelled(tally, ''), name))!
    await ref.ask.restart().catch(() => {})
    return await ref.ask.label()
  }
  return await Promise.all(names.map(labelOf))
}

async function keys(system: System): Promise<Ref<typeof tally>[]> {
  const group = await system.spawn(sharded(replicated(tally), { name: 'seats', shards: 8 }))
  return KEYS.map(key => group.at(key))
}
/** Adds 1 to each key, and returns the counts. */
export async function addToKeys(system: System): Promise<number[]> {
  return await Promise.all((await keys(system)).map(ref => ref.with({ deadline: DEADLINE_MS }).ask.add('all')))
}
/** Returns the running replicas of all keys, as their supervisors report them. */
export async function replicasOfKeys(system: System): Promise<string[]> {
  const reports = await Promise.all((await keys(system)).map(ref => replicas(ref).inspect()))
  return reports.flatMap(report => report.replicas.map(({ member }) => member))
}

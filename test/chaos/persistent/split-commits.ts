// For `pnpm chaos persistent --without atomicity`: a node stores each transaction in two commits, so a fault can come
// between them. Without a fault, nobody notices.
import { setTimeout as sleep } from 'node:timers/promises'
import type { System } from '@troupe/actors'
import type { StoreClient } from '../../../packages/actors/test/fixtures/internals.ts'

/** Long enough for a fault that begins with the gap. */
const GAP_MS = 400

/** The nodes run the built packages, whose symbol for a system's thread is not that of the sources. */
function storeOf(system: System): StoreClient {
  const scopeOwner = Object.getOwnPropertySymbols(Object.getPrototypeOf(system)).find(
    one => one.description === 'host',
  )!
  return Reflect.get(system, scopeOwner).call(system).storeClient
}

/** Call it when a persistent group is spawned. `onGap` is called after each first commit. */
export function splitJointCommits(system: System, onGap: () => void): void {
  const store = storeOf(system)
  const send = store.send.bind(store)
  store.send = async operation => {
    if (operation.kind !== 'commit' || operation.state === undefined || !operation.others?.length)
      return await send(operation)
    const { others, ...first } = operation
    const { group, key, epoch } = operation
    await send({ ...first, kind: 'commit', group, key, epoch })
    onGap()
    await sleep(GAP_MS)
    return (await send({ kind: 'commit', group, key, epoch, others })) as never
  }
}

// Calls by way of a gateway on a node of a mixed cluster. The first release has none, so only others load this.
import { hash } from 'node:crypto'
import type { System } from '@troupe/actors'
import { anyone, door, gateway } from '@troupe/actors/http'
import { replicated, stale } from '@troupe/paxos'
import { tally } from './actors.ts'

const WHOSE = 'posts'
type Tally = Awaited<ReturnType<typeof tallyOf>>
const tallyOf = (system: System) => system.spawn(replicated(tally, { name: 'account' }))
const doorsOf = (ref: Tally) => ({ account: door(ref, { calls: ['add'], allow: anyone, unchecked: true }) })
let api: { fetch(request: Request): Promise<Response> } | undefined

/** Gives the status, and the reply or the code of the problem. */
export async function post(system: System, key: string, again: string | undefined): Promise<[number, unknown]> {
  api ??= gateway(system, doorsOf(await tallyOf(system)))
  // an anonymous caller without an address needs a key that looks random
  const headers = { 'content-type': 'application/json', 'idempotency-key': hash('md5', key), prefer: 'wait=30' }
  const answer = await api.fetch(
    new Request('http://x.example/account/add', {
      method: 'POST',
      body: JSON.stringify(WHOSE),
      headers: again === undefined ? headers : { ...headers, 'troupe-again': again },
    }),
  )
  const reply = (await answer.json()) as number | { code: string }
  return [answer.status, typeof reply === 'number' ? reply : reply.code]
}
/** How many the replica of this node has counted. */
export async function posted(system: System): Promise<number> {
  return (await stale(await tallyOf(system)).read(WHOSE)).value
}

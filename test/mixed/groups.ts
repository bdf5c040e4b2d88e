// `perNode` and broadcasts to groups. The previous release has neither, and only imports the behavior.
import * as troupe from '@troupe/actors'
import { sharded } from '@troupe/ring'
import { visits } from './moving-keys.ts'

const describe = ({ key, shard, error }: troupe.MemberReply<unknown>): string =>
  error === undefined ? key : `${key ?? `shard ${shard}`} (ran: ${error.ran}): ${error.message}`

export async function askNodes(system: troupe.System): Promise<string[]> {
  const nodes = await system.spawn(troupe.perNode(visits, { name: 'visits of nodes' }))
  return (await Array.fromAsync(troupe.broadcast(nodes, 'add'), describe)).toSorted()
}
export async function callKeys(system: troupe.System, how: 'ask' | 'tell'): Promise<string[]> {
  const keys = await system.spawn(sharded(visits, { shards: 8 }))
  if (how === 'tell') troupe.broadcast.tell(keys, 'add')
  return await Array.fromAsync(troupe.broadcast(keys, 'add'), describe)
}

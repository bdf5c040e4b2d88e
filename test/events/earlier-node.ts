// A node that runs on an earlier release, and does what its parent process asks for.
import { createSystem } from '@troupe/actors'
import { nats } from '@troupe/actors/nats'
import { backup, replicated } from '@troupe/paxos'
import { archiving, author } from './actors.ts'

export type Request = readonly [what: 'note' | 'backup', argument: string] | readonly [what: 'notes' | 'leave']

const [servers, name, dataDir] = process.argv.slice(2) as [string, string, string]
const node = { name, cluster: 'shop', over: nats({ servers }), within: 60_000 }
const system = await createSystem({ threads: 0, askDeadline: 60_000, dataDir, node })
const reader = await system.spawn(archiving)

async function serve([what, argument]: Request): Promise<unknown> {
  switch (what) {
    case 'note':
      return await (await system.spawn(replicated(author, { replicas: 1 }))).ask.note(argument)
    case 'backup':
      return await backup(system, argument)
    case 'notes':
      return await reader.ask.notes()
    case 'leave':
      return await system.leave()
  }
}
process.on('message', request => void serve(request as Request).then(result => process.send!(result ?? null)))
process.send!('ready')

import { expect, test } from 'vitest'
import { realPlatform } from '../../test/store/client.ts'
import { GroupCommit } from '../store/group-commit.ts'
import { MemoryStore } from '../store/memory.ts'
import { Changes } from './changes.ts'
import { CommitQueue } from './commit-queue.ts'

function setUp() {
  const store = new MemoryStore()
  const outcomes: string[] = []
  const hooks = { onExchange() {} }
  const exchange: MemoryStore['exchange'] = batch => (hooks.onExchange(), store.exchange(batch))
  const commits = new GroupCommit({ exchange }, realPlatform, { lanes: 1 })
  const owner = {
    group: 'g',
    key: 'a',
    id: 'g/a' as never,
    ownership: { epoch: 0 },
    onStored: () => void outcomes.push('stored'),
    whenStoreHasRoom: (submit: () => void) => submit(),
    proceed() {},
    onLost() {},
    onRejected() {},
  }
  const queue = new CommitQueue(owner, commits)
  const write = (): void => {
    const changes = new Changes()
    changes.setRow('row', '1')
    changes.effects.push(error => outcomes.push(`ran: ${error?.ran ?? 'yes'}`))
    queue.add(changes)
  }
  return { queue, commits, hooks, outcomes, write }
}

test('once a key is lost, a commit under way is in doubt, and nothing later is stored or released', async () => {
  const { queue, commits, hooks, outcomes, write } = setUp()
  hooks.onExchange = () => queue.fail('lost')
  write()
  await commits.drained()
  write()
  queue.after(error => outcomes.push(`read: ${error?.code}`))
  await commits.drained()
  expect(outcomes).toEqual(['ran: unknown', 'ran: no', 'read: not-stored'])
})

test('a paused queue stores its turns in one commit when it resumes', async () => {
  const { queue, commits, outcomes, write } = setUp()
  queue.pause()
  write()
  await commits.drained()
  write()
  queue.resume()
  await commits.drained()
  expect(outcomes).toEqual(['stored', 'ran: yes', 'ran: yes'])
})

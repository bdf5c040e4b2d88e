// What a group on disk knows of actors that ended with an earlier life of its node.
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { behavior, createSystem, type Ended, type Ref, type System } from '@troupe/actors'
import { replicated } from '@troupe/paxos'
import { expect, onTestFinished, test } from 'vitest'

const guest = behavior(import.meta, { name: 'guest', state: () => 0, handlers: { hi: () => 'hi' } })
const hall = behavior(import.meta, {
  name: 'hall',
  state: () => ({ guests: [] as Ref<typeof guest>[], left: [] as string[] }),
  handlers: {
    enter: (ctx, who: Ref<typeof guest>) => void ctx.state.guests.push(who),
    watch: ctx => ctx.state.guests.forEach(who => ctx.watch(who, 'leaves')),
    leaves: (ctx, { why }: Ended) => void ctx.state.left.push(why),
    left: ctx => ctx.state.left,
  },
})

test('a watch of one of them answers at once, and nothing is a dead letter', async () => {
  const dataDir = mkdtempSync(join(tmpdir(), 'troupe-lives-'))
  onTestFinished(() => rmSync(dataDir, { recursive: true, force: true }))
  const letters: unknown[] = []
  const open = async (): Promise<[System, Ref<typeof hall>]> => {
    const system = await createSystem({ threads: 0, dataDir, node: { name: 'a', cluster: `lives-${process.pid}` } })
    system.on('deadLetter', letter => letters.push(letter))
    return [system, await system.spawn(replicated(hall, { replicas: 1 }))]
  }
  const [first, before] = await open()
  await before.ask.enter(await first.spawn(guest))
  await first.close()

  const [second, ref] = await open()
  await ref.ask.watch() // a watch from before the close would hear in that close that its actor has stopped
  // Any unknown node is given up after 5 s. These calls end long before, and slow down with the machine.
  let left: unknown[] = []
  for (let calls = 0; calls < 200 && left.length === 0; calls++) left = await sleep(5).then(() => ref.ask.left())
  expect(left).toEqual(['lost'])
  expect(letters).toEqual([])
  await second.close()
})

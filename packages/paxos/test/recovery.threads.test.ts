// What a recovery from one disk makes of a replica's log. test/cluster/recovery.threads.long.test.ts of the workspace has nodes.
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { type AnyRef, createSystem } from '@troupe/actors'
import { keyed, RecordedActor, type Sealed } from '@troupe/actors/hosting'
import { seal, unseal } from '@troupe/actors/internal'
import { expect, onTestFinished, test } from 'vitest'
import { openStore } from '../src/disk/open-store.ts'
import type { Command } from '../src/hosting/machine/command.ts'
import { groupProxy } from '../src/hosting/replica-client.ts'
import { GroupMachine } from '../src/hosting/machine/machine.ts'
import { recoverReplicas } from '../src/hosting/storage/recovery.ts'
import { resealedLog, specName, specRecord, storedSpecs } from '../src/hosting/storage/stored-values.ts'
import { Replica } from '../src/log/replica.ts'
import { NO_SESSION } from '../src/log/state-machine.ts'
import { account } from './fixtures/replicated-actors.ts'

test('undecided calls are kept, tell numbers skip ahead, and a second conversion changes nothing', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'recovery-'))
  const store = await openStore(folder, { reserve: 0 })
  await using system = await createSystem({ threads: 0 })
  onTestFinished(async () => {
    await store.close()
    rmSync(folder, { recursive: true })
  })
  const self = keyed(system, account, groupProxy, 'g').at('') as AnyRef
  const founders = ['a!1', 'b!1', 'c!1']
  const ballot = { round: 2, node: 'b!1' }
  const commands: Command[] = [
    ['begin', 0],
    ['call', 'deposit', [5], undefined, true],
  ]
  const votes = commands.map((command, at) => {
    const entry = { time: 1_000 + at, session: NO_SESSION, number: 0, answered: 0, command: seal(system, command) }
    return { ballot, value: { kind: 'command' as const, ...entry } }
  })
  const spec = { group: 'g', member: 'a!1', founders, isDurable: true, isNew: false, options: {} }
  store.write(specName('a!1'), [specRecord(spec)])
  store.write('a!1', [{ do: 'persist', record: { promised: ballot, from: 1, votes, decided: 1 } }])
  await store.sync()

  const deps = { node: 'a', at: 5_000, command: seal(system, ['recovered']), random: Math.random }
  const lastEntryAt = new Date(1_001)
  expect(await recoverReplicas(store, deps)).toEqual([
    { group: 'g', lastEntryAt, unconfirmed: 1, lostNodes: ['b', 'c'], isDamaged: false },
  ])
  const specs = storedSpecs(store)
  expect(await recoverReplicas(store, deps)).toMatchObject([{ group: 'g', lastEntryAt }])
  expect(storedSpecs(store)).toEqual(specs)
  expect(specs).toHaveLength(1)

  const { member } = specs[0]!
  const machine = new GroupMachine(
    () => new RecordedActor(system, account, self),
    sealed => unseal(system, sealed),
  )
  const { status } = new Replica({ member, founders, machine, stored: resealedLog(store.load<Sealed>(member)!) }, 0)
  expect(status).toMatchObject({ voters: [member], growsTo: 3, decided: 4 })
  machine.apply(seal(system, ['call', 'tellNow', [self], undefined, false]), { slot: 5, time: 5_001 })
  expect(machine.outgoing).toMatchObject([{ number: 2 ** 32 + 1, wanted: { args: [5] } }])
})

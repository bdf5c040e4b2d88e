import type { Ref } from '@troupe/actors'
import type { Sealed } from '@troupe/actors/hosting'
import { expect, test } from 'vitest'
import type { LogMessage } from '../log/messages.ts'
import type { Snapshot } from '../log/state-machine.ts'
import type { Stored } from '../log/storage.ts'
import { founders } from '../membership.ts'
import type { GroupMachine } from './machine/machine.ts'
import { ReplicaDriver } from './replica-driver.ts'
import type { ReplicaPeer } from './replica-messages.ts'
import type { ReplicaPort } from './driver/replica-port.ts'
import { MIB } from './driver/sizes.ts'

const members = ['a!1', 'b!1', 'c!1']
const sealedOf = (mib: number): Sealed => ({ bytes: { length: mib * MIB } }) as Sealed
function snapshotOf(mib: number, slot = 4): Snapshot {
  return { slot, time: 0, members: founders(members), sessions: [], state: sealedOf(mib) }
}

/** Starts the driver of a!1. */
function start(stored: Stored<Sealed> | undefined, { isDurable = false } = {}) {
  const sent: string[] = []
  const warnings: string[] = []
  const port = {
    incarnation: 1,
    now: () => 0,
    wall: { node: 'a', now: () => 0 },
    peer: member => {
      const receive = (_: string, message: LogMessage<Sealed>) =>
        void sent.push(`${'transfer' in message ? 'offer' : message.kind} to ${member}`)
      return { tell: { receive } } as unknown as Ref<ReplicaPeer>
    },
    write() {},
    log: (level, text) => void (level === 'warn' && warnings.push(text)),
  } as Partial<ReplicaPort> as ReplicaPort
  const spec = { group: 'g', member: 'a!1', founders: members, isDurable, isNew: false, options: {} }
  const machine = { restore() {}, recoverInitArgumentFromLog() {}, actor: {} } as unknown as GroupMachine
  const driver = new ReplicaDriver(spec, machine, stored, port)
  const receive = (from: string, message: LogMessage<Sealed>) => driver.step({ on: 'message', from, message })
  return { driver, receive, sent, warnings }
}

test('a snapshot above 60 MiB is offered in pieces', () => {
  const stored = { snapshot: snapshotOf(70), first: 5, votes: [], decided: 4 }
  const { receive, sent } = start(stored)
  receive('b!1', { kind: 'fetch', decided: 0 })
  expect(sent).toEqual(['offer to b!1'])
})

test.each([
  ['decided', 'learn', 4],
  ['undecided', 'offer', 0],
])('a prepare that meets 80 MiB of %s entries is answered by one %s', (_, answer, decided) => {
  const value = { kind: 'command', time: 0, session: 1, number: 1, answered: 0, command: sealedOf(20) } as const
  const votes = Array.from({ length: 4 }, () => ({ ballot: { round: 1, node: 'c!1' }, value }))
  const { receive, sent } = start({ snapshot: snapshotOf(0, decided), first: 1, votes, decided })
  receive('b!1', { kind: 'prepare', ballot: { round: 2, node: 'b!1' }, decided: 0 })
  expect(sent).toEqual([`${answer} to b!1`])
})

test.each([
  [512, { isDurable: true }, /Above 1024 MiB, its replicas may fail to store it/],
  [30, { isDurable: false }, /Above 60 MiB, its replicas cannot move/],
])('a state above %i MiB causes one warning with %o', (mib, options, text) => {
  const { receive, warnings } = start(undefined, options)
  receive('b!1', { kind: 'install', snapshot: snapshotOf(mib, 1) })
  expect(warnings).toEqual([])
  for (const slot of [2, 3]) receive('b!1', { kind: 'install', snapshot: snapshotOf(mib + slot, slot) })
  expect(warnings).toEqual([expect.stringMatching(text)])
})

test('compaction is deferred until a large snapshot is on disk', () => {
  const { driver, receive } = start(undefined, { isDurable: true })
  receive('b!1', { kind: 'install', snapshot: snapshotOf(5) })
  expect(driver.replica.defersCompaction).toBe(true)
  driver.written(1)
  expect(driver.replica.defersCompaction).toBe(false)
})

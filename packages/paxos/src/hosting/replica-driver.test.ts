import type { Ref } from '@troupe/actors'
import type { Sealed } from '@troupe/actors/hosting'
import { expect, test } from 'vitest'
import type { LogMessage } from '../log/messages.ts'
import { founders } from '../membership.ts'
import type { GroupMachine } from './machine/machine.ts'
import { ReplicaDriver } from './replica-driver.ts'
import type { ReplicaPeer } from './replica-messages.ts'
import type { ReplicaPort } from './driver/replica-port.ts'
import type { ReplicaSpec } from './replica-spec.ts'

test('a state that is too large for a link is given to nobody on another node, which is said once', () => {
  const told: string[] = []
  const warned: string[] = []
  const port = {
    incarnation: 1,
    now: () => 0,
    wall: { node: 'a', now: () => 0 },
    peer: member => {
      const receive = (_: string, { kind }: LogMessage<Sealed>) => void told.push(`${kind} to ${member}`)
      return { tell: { receive } } as unknown as Ref<ReplicaPeer>
    },
    log: (level, text) => void (level === 'warn' && warned.push(text)),
  } as Partial<ReplicaPort> as ReplicaPort
  const members = ['a!1', 'a!2', 'b!1']
  const spec: ReplicaSpec = {
    group: 'g',
    member: 'a!1',
    founders: members,
    isDurable: false,
    isNew: false,
    options: {},
  }
  const state = { bytes: { length: 70_000_000 } }
  const snapshot = { slot: 4, time: 0, members: founders(members), sessions: [], state }
  const machine = { restore() {} } as Partial<GroupMachine> as GroupMachine
  const driver = new ReplicaDriver(spec, machine, { snapshot, first: 5, votes: [], decided: 4 }, port)
  for (const from of ['a!2', 'b!1', 'b!1']) driver.step({ on: 'message', from, message: { kind: 'fetch', decided: 0 } })
  expect(told).toEqual(['install to a!2'])
  expect(warned).toEqual([expect.stringMatching(/^b!1: the state has more than the 60 MiB/)])
})

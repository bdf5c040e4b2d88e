import type { RecordedActor, Sealed } from '@troupe/actors/hosting'
import { expect, test } from 'vitest'
import type { Command } from './command.ts'
import { GroupMachine } from './machine.ts'

/** Each call is answered later, with its own number. */
function answering(): GroupMachine {
  let calls = 0
  const actor = {
    unseal: (value: unknown) => value,
    seal: (value: unknown) => value,
    begin: () => ({ answer: { value: undefined }, wanted: [] }),
    call: () => ({ answer: { late: ++calls }, wanted: [{ do: 'reply', late: calls, outcome: { value: calls } }] }),
    snapshot: () => undefined,
    fire: () => [],
    restore: () => {},
    key: '',
  }
  return new GroupMachine(
    () => actor as unknown as RecordedActor,
    value => value,
  )
}

test('its handlers see the key that the log says, also where it begins from a snapshot', () => {
  const keys = (): { readonly machine: GroupMachine; readonly seen: () => unknown } => {
    const actors: { key: string }[] = []
    const make = (): RecordedActor => {
      const one = { unseal: same, seal: same, snapshot: same, restore: same, key: '' }
      actors.push(one)
      return one as unknown as RecordedActor
    }
    return { machine: new GroupMachine(make, same), seen: () => actors.at(-1)!.key }
  }
  const same = (value: unknown): never => value as never
  const [one, next] = [keys(), keys()]
  one.machine.apply(['key', 'ann'] satisfies Command as unknown as Sealed, { slot: 1, time: 0 })
  next.machine.restore(one.machine.snapshot())
  expect([one.seen(), next.seen()]).toEqual(['ann', 'ann'])
  next.machine.restore(keys().machine.snapshot())
  expect(next.seen()).toBe('')
})

// Those of clients that had ended stayed in the state for ever, on all disks
test('a late reply waits for its client for an hour, whoever leads', () => {
  const [machine, next] = [answering(), answering()]
  const apply = (on: GroupMachine, slot: number, minutes: number, ...command: Command): void =>
    void on.apply(command as unknown as Sealed, { slot, time: minutes * 60_000 })
  apply(machine, 1, 0, 'begin', undefined)
  for (const minutes of [0, 10, 20]) apply(machine, 2, minutes, 'call', 'next', [], undefined, true)
  apply(machine, 3, 30, 'heard', [2])
  expect([...machine.deferredReplies.keys()]).toEqual([1, 3])
  next.restore(machine.snapshot())
  apply(next, 4, 70, 'due')
  expect([...next.deferredReplies.keys()]).toEqual([3])
})

/** Counts its calls. `said`: what it says to the second one. */
function counting(said?: object): GroupMachine {
  let calls = 0
  const actor = {
    unseal: (value: object) => ('sealed' in value ? value.sealed : value),
    seal: (value: unknown) => ({ bytes: new Uint8Array(1), sealed: value }),
    begin: () => ({ answer: { value: undefined }, wanted: [] }),
    call: () => ({ answer: ++calls === 2 && said !== undefined ? { error: said } : { value: calls }, wanted: [] }),
    snapshot: () => calls,
    restore: (then: number) => (calls = then),
    key: '',
  }
  return new GroupMachine(
    () => actor as unknown as RecordedActor,
    () => [],
  )
}
const answered = (machine: GroupMachine, minutes: number, key?: string): unknown => {
  const command = ['call', 'add', [], undefined, true, ...(key === undefined ? [] : [key])] as unknown as Sealed
  const answer = machine.apply(command, { slot: 1, time: minutes * 60_000 })
  return (answer as unknown as { sealed: { value?: unknown } }).sealed.value
}
test('what has run under a key is answered as before for 5 minutes of log time, also from a snapshot', () => {
  const [machine, next] = [counting(), counting()]
  machine.apply(['begin', undefined] satisfies Command as unknown as Sealed, { slot: 1, time: 0 })
  expect([
    answered(machine, 0, 'a'),
    answered(machine, 1, 'b'),
    answered(machine, 2, 'a'),
    answered(machine, 3),
  ]).toEqual([1, 2, 1, 3])
  next.restore(machine.snapshot())
  for (const one of [machine, next])
    expect([answered(one, 5, 'a'), answered(one, 5.5, 'a'), answered(one, 6, 'b'), answered(one, 7, 'b')]).toEqual([
      1, 4, 2, 5,
    ])
})
test('what has not run can be made again under its key', () => {
  const machine = counting({ ran: 'no' })
  machine.apply(['begin', undefined] satisfies Command as unknown as Sealed, { slot: 1, time: 0 })
  expect([answered(machine, 0, 'a'), answered(machine, 0, 'b'), answered(machine, 0, 'b')]).toEqual([1, undefined, 3])
})

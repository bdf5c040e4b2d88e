// Answers a `readonly` call to a key that does not exist, so that reads cannot fill the disks with groups.
//
// Invariant: the answer is the one that a new group would give. The state and the effects of `started` are discarded.
import type { AnyBehavior, Context } from '@troupe/actors'
import { type Opener, RecordedActor, writeCall } from '@troupe/actors/hosting'
import { type KeyHostOptions, seal, unseal } from '@troupe/actors/internal'
import type { CallResult, Command } from './machine/command.ts'
import { GroupMachine } from './machine/machine.ts'
import { CALL, STALE } from './replica-client.ts'

type ReadonlyKeyRequest = NonNullable<KeyHostOptions['read']>

/** True if a call is for the actor's own handler, and not for a `replicas(ref)` admin method of the same name. */
export const isReadonlyHandlerCall = ({ call: { hostKey = CALL } }: ReadonlyKeyRequest): boolean =>
  hostKey === CALL || hostKey === STALE

export function answerFromInitialState(
  by: Opener,
  b: AnyBehavior,
  init: unknown,
  key: string,
  read: ReadonlyKeyRequest,
): CallResult {
  const { call, sender, self } = read
  const machine = new GroupMachine(
    () => new RecordedActor(by, b, self),
    sealed => unseal(by, sealed),
  )
  const time = (by as Opener & Pick<Context, 'now'>).now()
  const apply = (command: Command, slot: number): CallResult =>
    unseal(by, machine.apply(seal(by, command), { slot, time })) as CallResult
  apply(['key', key], 1)
  const begun = apply(['begin', init], 2)
  if ('error' in begun) return begun
  const [method, ...args] = writeCall({ ...call, hostKey: undefined, key: undefined })
  const answer = unseal(
    by,
    machine.query(seal(by, ['call', method, args, sender, true] satisfies Command)),
  ) as CallResult
  return 'value' in answer && call.hostKey === STALE ? { value: { value: answer.value, age: 0 } } : answer
}

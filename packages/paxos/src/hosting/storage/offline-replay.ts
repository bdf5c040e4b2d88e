// Rebuilds a replicated actor from its stored log, without starting a replica (read-replicated.ts).
//
// Invariants:
// - The replay is checked against the leader's checksums, like that of a replica that starts.
// - It has no side effects: the turns' tells and replies stay recorded in the machine.
// - Only a group's sole voter is read. Every entry on its disk counts as decided, as it would at the next start.
import type { AnyBehavior } from '@troupe/actors'
import { keyed, type Opener, RecordedActor, type Sealed, type StoredActor } from '@troupe/actors/hosting'
import { unseal } from '@troupe/actors/internal'
import { StateMachine } from '../../log/state-machine.ts'
import type { Stored } from '../../log/storage.ts'
import { founders, isVoter } from '../../membership.ts'
import { CheckedMachine } from '../machine/checked-machine.ts'
import { refusalText } from '../machine/divergence-text.ts'
import { GroupRefused } from '../group-errors.ts'
import { GroupMachine } from '../machine/machine.ts'
import { membersAt } from './recovery.ts'
import { CALL, groupProxy } from '../replica-client.ts'
import type { ReplicaSpec } from '../replica-spec.ts'
import { readChecksums } from '../machine/state-guard.ts'
import { resealedLog } from './stored-values.ts'

type By = Pick<Opener, 'lookup'>
/** The parts of a machine's snapshot that outlast the host. `actor` is undefined until the actor has begun. */
interface MachineSnapshot {
  readonly actor?: { readonly state: unknown; readonly timers: readonly (readonly [id: number, Timer])[] }
}
interface Timer {
  readonly method: string
  readonly args: readonly unknown[]
  readonly due: number
  readonly period: number | undefined
}

/**
 * Returns the key, state and timers of a stored replica. Returns undefined if its actor has never begun, or has gone to
 * another replica. Throws GroupRefused if the result could lack anything.
 */
export function replayStored(
  by: By,
  behavior: AnyBehavior,
  spec: ReplicaSpec,
  log: Stored<Sealed> | undefined,
): StoredActor | undefined {
  const { group, member } = spec
  if (log === undefined || log.damage !== undefined)
    throw new GroupRefused(`${group}: the disk has lost a part of its log: restore the folder from a backup`)
  const members = membersAt(spec, log, Infinity)
  if (members.quorums.members.length > 1)
    throw new GroupRefused(`${group}: it has several replicas, and this folder may lack what the others have answered`)
  if (!isVoter(members, member)) return undefined

  const machine = replay(by, behavior, spec, resealedLog(log))
  if (machine.outgoing.some(({ wanted }) => wanted.do === 'tell'))
    throw new GroupRefused(
      `${group}: it has sent messages whose delivery is not confirmed: start its program, wait until it is idle, and close it`,
    )
  const [missing] = machine.missingHandlers
  if (missing !== undefined)
    throw new GroupRefused(
      `${group}: it has a timer or watch for '${missing}', but '${behavior.name}' has no such handler`,
    )
  const { actor } = unseal(by, machine.snapshot()) as MachineSnapshot
  if (actor === undefined) return undefined
  const { state, timers } = actor
  return {
    key: machine.key,
    state,
    version: machine.version,
    timers: timers.map(([id, { method, args, due, period }]) => ({
      id,
      handler: method,
      args,
      at: due,
      every: period,
    })),
  }
}

function replay(by: By, behavior: AnyBehavior, spec: ReplicaSpec, log: Stored<Sealed>): GroupMachine {
  const self = keyed(by, behavior, groupProxy, spec.group).at(CALL)
  const machine = new GroupMachine(
    () => new RecordedActor(by, behavior, self),
    sealed => unseal(by, sealed),
  )
  const checked = new CheckedMachine(machine, machine, () => 0)
  const entries = log.votes.map(({ value }) => value)
  readChecksums(entries, machine, checked)
  const applied = new StateMachine(checked, founders(spec.founders, spec.options.quorums))
  if (log.snapshot !== undefined) applied.restore(log.snapshot)
  for (const entry of entries.slice(applied.slot + 1 - log.first)) applied.apply(applied.slot + 1, entry)
  if (checked.divergence === undefined) return machine
  throw new GroupRefused(refusalText(spec.group, checked.divergence, machine.version, checked.unstorable))
}

// Converts a node's replicas after a recovery from one disk: each becomes the only voter of its group.
//
//   old log, all of it decided ─▶ + 'members': this replica alone ─▶ + 'recovered' ─▶ stored under a new member's name
//
// Invariants: no replica runs meanwhile, and no behavior is needed. A new member is written in one step, and the old one
// is forgotten afterwards, so a conversion that a crash has interrupted can run again. Undecided entries are kept, as the
// lost replicas may have acknowledged them.
import type { Sealed } from '@troupe/actors/hosting'
import type { Store } from '../disk/store.ts'
import { StoreError } from '../disk/store-error.ts'
import type { Entry } from '../log/messages.ts'
import { NOBODY } from '../log/state-machine.ts'
import type { Stored, StoreEffect } from '../log/storage.ts'
import { founders, isVoter, type Members, successors } from '../membership.ts'
import { NO_DATA_NODES, writeDataNodes } from './data-nodes.ts'
import { newMember, nodeOf, type ReplicaSpec } from './replica-spec.ts'
import { specName, specRecord, storedSpecs } from './stored-values.ts'
import { wakeName } from './wake-notes.ts'

/** What a recovery has found of one group. */
export interface RecoveredGroup {
  readonly group: string
  /** The time of the last entry on this disk. Whatever the group did later is lost. Undefined: it has none. */
  readonly lastEntryAt: Date | undefined
  /** How many entries were kept although this disk does not know whether they were decided. */
  readonly unconfirmed: number
  /** The nodes of its other replicas. */
  readonly lostNodes: readonly string[]
  /** The disk cannot return all that it had of the group. */
  readonly isDamaged: boolean
}
export interface RecoveryDeps {
  readonly node: string
  /** When the recovery began, in ms since 1970. */
  readonly at: number
  /** The sealed command 'recovered'. */
  readonly command: Sealed
  readonly random: () => number
}
interface Candidate {
  readonly spec: ReplicaSpec
  readonly log: Stored<Sealed>
  readonly members: Members
}

/** Writes wait in memory until they are synced. */
const MAX_UNSYNCED_BYTES = 2 ** 23

/** Gives the groups that may have lost something. */
export async function recoverReplicas(store: Store, deps: RecoveryDeps): Promise<RecoveredGroup[]> {
  const recovered: RecoveredGroup[] = []
  let unsyncedBytes = 0
  for (const [group, specs] of Map.groupBy(storedSpecs(store), spec => spec.group)) {
    const best = specs.flatMap(spec => load(store, spec) ?? []).toSorted(byProgress)[0]
    if (best === undefined) {
      recovered.push({ group, lastEntryAt: undefined, unconfirmed: 0, lostNodes: [], isDamaged: true })
      continue
    }
    const keeps = isOnlyVoter(best)
    if (!keeps || best.members.growsTo !== undefined) recovered.push(describe(best, deps))
    if (!keeps) store.writeAll(convert(best, deps))
    for (const { member } of specs) {
      if (keeps && member === best.spec.member) continue
      unsyncedBytes += store.outline(member)?.bytes ?? 0
      for (const name of [specName(member), member, wakeName(member)]) store.forget(name)
    }
    if (unsyncedBytes < MAX_UNSYNCED_BYTES) continue
    await store.sync()
    unsyncedBytes = 0
  }
  writeDataNodes(store, { ...NO_DATA_NODES, nodes: [deps.node] })
  await store.sync()
  return recovered
}

function load(store: Store, spec: ReplicaSpec): Candidate | undefined {
  try {
    const log = store.load<Sealed>(spec.member)
    return log && { spec, log, members: membersAt(spec, log, Infinity) }
  } catch (error) {
    if (error instanceof StoreError && error.code === 'lost') return undefined
    throw error
  }
}
function membersAt(spec: ReplicaSpec, { snapshot, first, votes }: Stored<Sealed>, slot: number): Members {
  let members = snapshot?.members ?? founders(spec.founders, spec.options.quorums)
  for (const { value } of votes.slice(0, slot + 1 - first))
    if (value.kind === 'members' && value.members.epoch === members.epoch + 1) members = value.members
  return members
}
const lastSlot = ({ first, votes }: Stored<Sealed>): number => first + votes.length - 1

/** A node has two members of a group while one replaces the other. */
function byProgress(a: Candidate, b: Candidate): number {
  return b.members.epoch - a.members.epoch || lastSlot(b.log) - lastSlot(a.log)
}
/** Such a replica has all that its group has decided, unless its disk is a copy or damaged. */
function isOnlyVoter({ spec, log, members }: Candidate): boolean {
  const isAlone = (one: Members): boolean => one.quorums.members.length === 1 && isVoter(one, spec.member)
  return isAlone(members) && isAlone(membersAt(spec, log, log.decided)) && !log.isCopy && log.damage === undefined
}

function convert({ spec, log, members }: Candidate, deps: RecoveryDeps): Map<string, StoreEffect<Sealed>[]> {
  const { snapshot, first } = log
  const member = newMember(deps.node, deps.random())
  const growsTo = members.growsTo ?? members.quorums.members.length
  const alone: Members = successors(members, [member])
  const entries: Entry<Sealed>[] = [
    { kind: 'members', time: deps.at, members: growsTo > 1 ? { ...alone, growsTo } : alone },
    { kind: 'command', time: deps.at, session: NOBODY, number: 0, answered: 0, command: deps.command },
  ]
  const ballot = { epoch: alone.epoch, round: 1, node: member }
  const votes = [...log.votes, ...entries.map(value => ({ ballot, value }))]
  const record = { promised: ballot, from: first, votes, decided: first + votes.length - 1 }
  const effects: StoreEffect<Sealed>[] = snapshot === undefined ? [] : [{ do: 'snapshot', snapshot, first }]
  const { contacts: _contacts, vacancies: _vacancies, ...kept } = spec
  return new Map([
    [specName(member), [specRecord({ ...kept, member })]],
    [member, [...effects, { do: 'persist', record }]],
  ])
}

function describe({ spec, log, members }: Candidate, { node, at }: RecoveryDeps): RecoveredGroup {
  // an interrupted conversion may have added entries
  const time = log.votes.findLast(({ value }) => value.time !== at)?.value.time ?? log.snapshot?.time
  return {
    group: spec.group,
    lastEntryAt: time === undefined ? undefined : new Date(time),
    unconfirmed: lastSlot(log) - log.decided,
    lostNodes: members.quorums.members
      .map(nodeOf)
      .filter(name => name !== node)
      .toSorted(),
    isDamaged: log.damage !== undefined,
  }
}

/** The line for the log. Its data has each group. */
export function recoveryText(groups: readonly RecoveredGroup[]): string {
  const damaged = groups.filter(({ isDamaged }) => isDamaged).length
  return [
    `recovered ${groups.length === 1 ? '1 replicated group' : `${groups.length} replicated groups`} from this disk`,
    'Each has lost whatever it did after its lastEntryAt, also if that was acknowledged',
    'Groups and keys that had no replica on this node are lost',
    ...(damaged > 0 ? [`The disk is damaged, and has lost more of ${damaged} of them`] : []),
  ].join('. ')
}

// Converts a node's replicas after a recovery from one disk, so that each becomes the only voter of its group. The
// whole old log counts as decided. A 'members' entry and a 'recovered' command are appended, and the result is stored
// under a new member name.
//
// Invariants:
// - No replica runs during the conversion, and no behavior is needed.
// - The new member is written atomically before the old one is deleted, so an interrupted conversion can run again.
// - Undecided entries are kept, as the lost replicas may have acknowledged them.
import { type Sealed, StoreError } from '@troupe/actors/hosting'
import type { Store } from '../../disk/store.ts'
import type { Entry } from '../../log/messages.ts'
import { NO_SESSION } from '../../log/state-machine.ts'
import type { Stored } from '../../log/storage.ts'
import { founders, isVoter, type Members, successors } from '../../membership.ts'
import { NO_DATA_NODES, writeDataNodes } from './data-nodes.ts'
import { newMember, nodeOf, type ReplicaSpec } from '../replica-spec.ts'
import { forgetReplica, recordsOf, storedSpecs } from './stored-values.ts'

/** The result of a recovery for one group. */
export interface RecoveredGroup {
  readonly group: string
  /**
   * The time of the last entry on this disk; whatever the group did later is lost. Undefined if the disk has no entry.
   */
  readonly lastEntryAt: Date | undefined
  /** How many entries were kept although this disk does not know whether they were decided. */
  readonly unconfirmed: number
  /** The nodes of the group's other replicas. */
  readonly lostNodes: readonly string[]
  /** True if the disk could not return all of its data of the group. */
  readonly isDamaged: boolean
}
export interface RecoveryDeps {
  readonly node: string
  /** When the recovery began, in ms since 1970. */
  readonly at: number
  /** The serialized 'recovered' command, which is appended to each converted log. */
  readonly command: Sealed
  readonly random: () => number
}
interface Candidate {
  readonly spec: ReplicaSpec
  readonly log: Stored<Sealed>
  readonly members: Members
}

/** The recovery syncs after this many bytes, because writes stay in memory until they are synced. */
const MAX_UNSYNCED_BYTES = 2 ** 23

/**
 * After a recovery from one disk, makes each stored replica the only voter of its group. Returns the groups that may
 * have lost data.
 */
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
      forgetReplica(store, member)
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
/** Returns the group's members after the given slot of a stored log. */
export function membersAt(spec: ReplicaSpec, { snapshot, first, votes }: Stored<Sealed>, slot: number): Members {
  let members = snapshot?.members ?? founders(spec.founders, spec.options.quorums)
  for (const { value } of votes.slice(0, slot + 1 - first))
    if (value.kind === 'members' && value.members.epoch === members.epoch + 1) members = value.members
  return members
}
const lastSlot = ({ first, votes }: Stored<Sealed>): number => first + votes.length - 1

/** Sorts the most advanced member first. A node has two members of a group while one replaces the other. */
function byProgress(a: Candidate, b: Candidate): number {
  return b.members.epoch - a.members.epoch || lastSlot(b.log) - lastSlot(a.log)
}
/**
 * True if the replica is its group's only voter, on an intact original disk. It then has everything that was decided.
 */
function isOnlyVoter({ spec, log, members }: Candidate): boolean {
  const isAlone = (one: Members): boolean => one.quorums.members.length === 1 && isVoter(one, spec.member)
  return isAlone(members) && isAlone(membersAt(spec, log, log.decided)) && !log.isCopy && log.damage === undefined
}

function convert({ spec, log, members }: Candidate, deps: RecoveryDeps): ReturnType<typeof recordsOf> {
  const member = newMember(deps.node, deps.random())
  const growsTo = members.growsTo ?? members.quorums.members.length
  const alone: Members = successors(members, [member])
  const entries: Entry<Sealed>[] = [
    { kind: 'members', time: deps.at, members: growsTo > 1 ? { ...alone, growsTo } : alone },
    { kind: 'command', time: deps.at, session: NO_SESSION, number: 0, answered: 0, command: deps.command },
  ]
  const ballot = { epoch: alone.epoch, round: 1, node: member }
  const votes = [...log.votes, ...entries.map(value => ({ ballot, value }))]
  const { contacts: _contacts, vacancies: _vacancies, ...kept } = spec
  return recordsOf({ ...kept, member }, { ...log, promised: ballot, votes, decided: log.first + votes.length - 1 })
}

function describe({ spec, log, members }: Candidate, { node, at }: RecoveryDeps): RecoveredGroup {
  // find the time of the last real entry, skipping any that an interrupted recovery has appended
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

/** Returns the log message for a recovery. The caller attaches the list of groups as its data. */
export function recoveryText(groups: readonly RecoveredGroup[]): string {
  const damaged = groups.filter(({ isDamaged }) => isDamaged).length
  return [
    `recovered ${groups.length === 1 ? '1 replicated group' : `${groups.length} replicated groups`} from this disk`,
    'Each has lost whatever it did after its lastEntryAt, also if that was acknowledged',
    'Groups and keys that had no replica on this node are lost',
    ...(damaged > 0 ? [`The disk is damaged, and has lost more of ${damaged} of them`] : []),
  ].join('. ')
}

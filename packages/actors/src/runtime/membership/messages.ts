// The membership messages that nodes exchange, and their validation. All field names here are fixed by the wire.
//
// Invariants:
// - Every message is self-contained. Only a sender's newest one counts, so the others may be lost.
// - A message that passes `membershipMessage` is well-formed, within the size limits, and has only valid node ids. The
//   protocol judges whether it is true.
// - On the wire, a view lists all members as `voters`, and the real voters as `few` if they differ (`forWire`).
import { TroupeError } from '../../core/errors.ts'
import type { MemberRecordWire } from './members.ts'
import { isLed, type NodeId, type MembershipView } from './membership-view.ts'
import { MAX_RECORDS, type VoteRecord } from './vote-records.ts'
import type { Acceptance, Ballot, PaxosRoundWire, Proposal } from './votes.ts'

/**
 * A heartbeat, sent regularly and at once after a change. Times are in ms on the sender's clock. `at`: when it was
 * sent.
 */
export interface HeartbeatWire {
  readonly kind: 'beat'
  /** The id of the sender's cluster; empty while it is joining. */
  readonly cluster: NodeId
  /** True if the sender would found a cluster unless another node does. */
  readonly founds: boolean
  /** True if the receiver's address is one of the sender's seeds. */
  readonly lists: boolean
  /** True if the receiver should reply, unless it sends regular heartbeats to the sender anyway. */
  readonly asks: boolean
  /** The number of the sender's view; 0 while it has none. */
  readonly number: number
  readonly at: number
  /**
   * `heard`: the timestamp (`at`) of the receiver's latest heartbeat that the sender has seen. `echo`: that timestamp
   * again if the sender grants a lease for it. Both are -1 for none.
   */
  readonly heard: number
  readonly echo: number
  /** How much longer the sender holds leases from a quorum of voters, in ms; 0 if other nodes may not rely on them. */
  readonly quorum: number
  /**
   * `facts` are the member records that changed in the sender's table after sequence number `since`, up to `version`.
   * `seen`: the sequence number up to which the sender has merged the receiver's changes.
   */
  readonly version: number
  readonly since: number
  readonly seen: number
  readonly facts: readonly MemberRecordWire[]
  /** Members that have been silent to the sender and to the voters that it reaches, each with the silence in ms. */
  readonly ages: readonly (readonly [NodeId, number])[]
  /** Sent only between voters: how long each member has been silent, encoded by silences.ts. */
  readonly silences: Uint8Array
  /** The sender's membership view, if the receiver may need it. */
  readonly roster: MembershipView | null
  /** The state of the current vote on the next view, if there is one. */
  readonly motion: PaxosRoundWire | null
  /** True if the sender wants the receiver to found the cluster. */
  readonly supports?: boolean | undefined
  /** True if the sender knows a cluster's membership, but has no quorum. */
  readonly isStalled?: boolean | undefined
  /** True if the sender has a referee, and the store answers it. */
  readonly hasStore?: boolean | undefined
  /**
   * True if another node has the receiver's name in the sender's cluster. The membership view in this heartbeat then
   * serves only to decide which of two clusters survives.
   */
  readonly isNameTaken?: boolean | undefined
  /**
   * The vote records of the sender's earlier incarnations, sent to a receiver without a quorum so that it can regain
   * one.
   */
  readonly records?: readonly VoteRecord[] | undefined
  /** The time of day by the sender's machine, and the one that it goes by (clock-vote.ts). The hub adds them. */
  readonly machineTime?: number | undefined
  readonly usedTime?: number | undefined
}
export type MembershipMessage =
  | HeartbeatWire
  /** The receiver has been removed from the cluster. */
  | { readonly kind: 'expelled'; readonly by: NodeId; readonly why: string }
  | RefusalWire

/** The receiver cannot become a member. */
interface RefusalWire {
  readonly kind: 'refused'
  readonly by: NodeId
  readonly why: string
  /** The sender has ended without a quorum, so the receiver should forget the sender's cluster. */
  readonly isFinal?: boolean | undefined
}

/** A peer has sent an invalid membership message. Its link must be closed. */
export class MembershipGarbled extends TroupeError {
  constructor(path: string, what: string) {
    super('membership-garbled', `a message about membership is invalid: ${path} is not a valid ${what}; end that link`)
  }
}

const LIMITS = { members: 1_024, addresses: 8, address: 512, why: 1_000, about: 16_384 }
/** The upper limit for numbers from a peer. It leaves room to count ballots and versions up from there. */
const MAX_NUMBER = 2 ** 52
const ID = /^[A-Za-z0-9_.-]{1,64}~[0-9a-z]{1,10}$/
const STATES: ReadonlySet<unknown> = new Set(['joining', 'up', 'leaving', 'down', 'left'])

type Check<T> = (value: unknown, path: string) => T
const wrong = (path: string, what: string): never => {
  throw new MembershipGarbled(path, what)
}
const text =
  (longest: number): Check<string> =>
  (value, path) =>
    typeof value === 'string' && value.length <= longest
      ? value
      : wrong(path, `string of ${longest} characters at most`)
const count: Check<number> = (value, path) =>
  Number.isSafeInteger(value) && (value as number) >= 0 && (value as number) < MAX_NUMBER
    ? (value as number)
    : wrong(path, 'count')
const time: Check<number> = (value, path) =>
  typeof value === 'number' && value >= -1 && value < MAX_NUMBER ? value : wrong(path, 'time')
const id: Check<NodeId> = (value, path) =>
  typeof value === 'string' && ID.test(value) ? value : wrong(path, 'node id (name~incarnation)')
const idOrNone: Check<NodeId> = (value, path) => (value === '' ? '' : id(value, path))
const bytes: Check<Uint8Array> = (value, path) =>
  value instanceof Uint8Array && value.length <= LIMITS.about ? value : wrong(path, `bytes, ${LIMITS.about} at most`)
/**
 * Validates a heartbeat's `silences`: per member, one byte for its silence to the sender and one for that to other
 * voters.
 */
const silences: Check<Uint8Array> = (value, path) => {
  return value instanceof Uint8Array && value.length <= 2 * LIMITS.members ? value : wrong(path, 'list of silences')
}
const flag: Check<boolean> = (value, path) => (typeof value === 'boolean' ? value : wrong(path, 'boolean'))
/** Validates a flag that the sender may omit, which means false. */
const state: Check<MemberRecordWire['state']> = (value, path) =>
  STATES.has(value) ? (value as MemberRecordWire['state']) : wrong(path, 'state of a member')
const constant =
  <T>(wanted: T): Check<T> =>
  (value, path) =>
    value === wanted ? wanted : wrong(path, String(wanted))

const list =
  <T>(each: Check<T>, max: number): Check<T[]> =>
  (value, path) =>
    Array.isArray(value) && value.length <= max
      ? [...(value as unknown[])].map((item, i) => each(item, `${path}[${i}]`))
      : wrong(path, `list of ${max} at most`)
const distinct =
  <T>(each: Check<T>, keyOf: (item: T) => unknown): Check<T[]> =>
  (value, path) => {
    const found = list(each, LIMITS.members)(value, path)
    const repeats = found.length > 1 && new Set(found.map(keyOf)).size < found.length
    return repeats ? wrong(path, 'list without repetitions') : found
  }
const orNull =
  <T>(check: Check<T>): Check<T | null> =>
  (value, path) =>
    value === null ? null : check(value, path)
const optional =
  <T>(check: Check<T>): Check<T | undefined> =>
  (value, path) =>
    value === undefined ? undefined : check(value, path)
function record<T extends object>(fields: { [K in keyof T]: Check<T[K]> }): Check<T> {
  const checks = Object.entries<Check<unknown>>(fields).map(([key, check]) => ({ key, check, step: `.${key}` }))
  return (value, path) => {
    if (typeof value !== 'object' || value === null) return wrong(path, 'object')
    const checked: Record<string, unknown> = {}
    for (const { key, check, step } of checks)
      checked[key] = check((value as Record<string, unknown>)[key], path + step)
    return checked as T
  }
}

const ids = distinct(id, item => item)
const why = text(LIMITS.why)
interface ViewWire extends Omit<MembershipView, 'members'> {
  /** The real voters, if only some members vote. On the wire, the field `voters` lists all members despite its name. */
  readonly few: readonly NodeId[] | undefined
}
const viewShape = record<ViewWire>({
  cluster: id,
  number: count,
  voters: ids,
  by: id,
  few: (value, path) => (value === undefined ? undefined : ids(value, path)),
})
const roster: Check<MembershipView> = (value, path) => {
  const { few, voters: members, ...rest } = viewShape(value, path)
  const voters = few ?? members
  const isRight = rest.number > 0 && voters.length > 0 && (few?.every(item => members.includes(item)) ?? true)
  return isRight ? { ...rest, members, voters } : wrong(path, 'roster: it has no number, or no voters')
}
function viewToWire({ members, voters, ...rest }: MembershipView): Omit<ViewWire, 'few'> & Partial<ViewWire> {
  return { ...rest, voters: members, ...(isLed({ members, voters }) && { few: voters }) }
}
const ballot = record<Ballot>({ round: count, by: id })
const proposal = record<Proposal>({ ballot, roster })
/** Checks vote records that were sent or stored, and copies them. Throws MembershipGarbled. */
export const voteRecords: Check<VoteRecord[]> = list(
  record<VoteRecord>({ id, roster: orNull(roster), accepted: orNull(proposal) }),
  MAX_RECORDS,
)
/** A vote record as it is sent and stored. */
export function wireRecord({ id, roster, accepted }: VoteRecord): object {
  return { id, roster: roster && viewToWire(roster), accepted: accepted && wireProposal(accepted) }
}
const wireProposal = ({ ballot, roster }: Proposal): object => ({ ballot, roster: viewToWire(roster) })
const acceptance = record<Acceptance>({ by: id, quiet: ids, wait: time })
const motion = record<PaxosRoundWire>({
  base: count,
  ballot,
  promised: ids,
  best: orNull(proposal),
  value: orNull(roster),
  accepted: distinct(acceptance, item => item.by),
})
const fact = record<MemberRecordWire>({
  id,
  state,
  why,
  addresses: list(text(LIMITS.address), LIMITS.addresses),
  about: bytes,
  version: count,
})
const age: Check<readonly [NodeId, number]> = (value, path) => {
  if (!Array.isArray(value) || value.length !== 2) return wrong(path, 'pair')
  return [id(value[0], `${path}[0]`), time(value[1], `${path}[1]`)]
}
const beat = record<HeartbeatWire>({
  kind: constant('beat'),
  cluster: idOrNone,
  founds: flag,
  lists: flag,
  asks: flag,
  number: count,
  at: time,
  heard: time,
  echo: time,
  quorum: time,
  version: count,
  since: count,
  seen: count,
  facts: distinct(fact, item => item.id),
  ages: distinct(age, item => item[0]),
  silences,
  roster: orNull(roster),
  motion: orNull(motion),
  supports: optional(flag),
  isStalled: optional(flag),
  hasStore: optional(flag),
  isNameTaken: optional(flag),
  records: optional(voteRecords),
  machineTime: optional(time),
  usedTime: optional(time),
})
const expelled = record<{ kind: 'expelled'; by: NodeId; why: string }>({ kind: constant('expelled'), by: id, why })
const refused = record<RefusalWire>({ kind: constant('refused'), by: id, why, isFinal: optional(flag) })

/** Validates and copies a message from a peer. Throws MembershipGarbled. */
export function membershipMessage(value: unknown): MembershipMessage {
  const kind = typeof value === 'object' && value !== null ? (value as { kind?: unknown }).kind : undefined
  if (kind === 'expelled') return expelled(value, 'message')
  if (kind === 'refused') return refused(value, 'message')
  return beat(value, 'message')
}

/** Converts a message to its wire format. */
export function forWire(message: MembershipMessage): object {
  if (message.kind !== 'beat') return message
  const { roster, motion, records, ...rest } = message
  const { best, value } = motion ?? { best: null, value: null }
  return {
    ...rest,
    ...(records && { records: records.map(wireRecord) }),
    roster: roster && viewToWire(roster),
    motion: motion && {
      ...motion,
      best: best && wireProposal(best),
      value: value && viewToWire(value),
    },
  }
}

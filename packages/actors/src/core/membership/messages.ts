// What nodes say to each other about membership, as plain data, and the check of what comes in.
//
// Invariants: every message is complete by itself: only the newest of a sender counts, the others may be lost. What
// passed `membershipMessage` has the shape it claims, with nothing longer than the limits below, and names nobody whose
// name could not be one; whether it is true, the protocol judges. A peer that sends anything else has no business here.
// Earlier releases know only rosters of which all vote: `forWire` writes these as they expect it.
import { TroupeError } from '../errors.ts'
import type { Fact } from './members.ts'
import { isLed, type NodeId, type Roster } from './roster.ts'
import { MAX_RECORDS, type VoteRecord } from './vote-records.ts'
import type { Acceptance, Ballot, Motion, Proposal } from './votes.ts'

/** Sent to each peer all the time, and at once when there is something to say. Times are of the sender's clock, ms. */
export interface Beat {
  readonly kind: 'beat'
  /** The cluster it belongs to; empty while it joins. */
  readonly cluster: NodeId
  /** It would found one, if nobody else does. */
  readonly founds: boolean
  /** It was told to join at the receiver's address. */
  readonly lists: boolean
  /** A few may vote for all, as far as it is concerned. */
  readonly canBeLed: boolean
  /** The receiver is to answer, unless it beats to the sender all the time. */
  readonly asks: boolean
  /** Number of its roster, 0 while it has none. */
  readonly number: number
  readonly at: number
  /** The receiver's latest `at` that it has heard, and the latest for which it grants a lease; -1: none. */
  readonly heard: number
  readonly echo: number
  /** For how long it has a quorum, ms. */
  readonly quorum: number
  /**
   * The facts are its changes behind the number `since`, up to `version`; `seen`: up to where it has taken in the
   * receiver's.
   */
  readonly version: number
  readonly since: number
  readonly seen: number
  readonly facts: readonly Fact[]
  /** Members that it has not heard for a while, and for how long: neither it nor those it hears. */
  readonly ages: readonly (readonly [NodeId, number])[]
  /** Between voters, of all members: silences.ts. */
  readonly silences: Uint8Array
  readonly roster: Roster | null
  readonly motion: Motion | null
  /** The sender wants the receiver to found the cluster. Earlier releases send none of the fields from here on. */
  readonly supports?: boolean | undefined
  /** The sender knows a roster, and has no quorum. */
  readonly isStalled?: boolean | undefined
  /** Another node has the receiver's name in the sender's cluster: the roster is only for comparing two clusters. */
  readonly isNameTaken?: boolean | undefined
  /** The votes of the sender's earlier incarnations, for a receiver that is stalled. */
  readonly records?: readonly VoteRecord[] | undefined
}
export type MembershipMessage =
  | Beat
  /** The receiver is no member any more. */
  | { readonly kind: 'expelled'; readonly by: NodeId; readonly why: string }
  | Refusal

/** The receiver cannot become a member. */
interface Refusal {
  readonly kind: 'refused'
  readonly by: NodeId
  readonly why: string
  /** The sender has ended without a quorum, so the receiver should forget the cluster that it has heard of. */
  readonly isFinal?: boolean | undefined
}

/** A peer says about membership what makes no sense: its link is to be ended. */
export class MembershipGarbled extends TroupeError {
  constructor(path: string, what: string) {
    super('membership-garbled', `a message about membership is invalid: ${path} is not a valid ${what}; end that link`)
  }
}

const MOST = { members: 1_024, addresses: 8, address: 512, why: 1_000, about: 16_384 }
/** Room for numbers of ballots and versions that are counted up from there. */
const LARGEST = 2 ** 52
const ID = /^[A-Za-z0-9_.-]{1,64}~[0-9a-z]{1,10}$/
const NAME = /^[A-Za-z0-9_.-]{1,64}$/
const STATES: ReadonlySet<unknown> = new Set(['joining', 'up', 'leaving', 'down', 'left'])

export const isNodeName = (name: string): boolean => NAME.test(name)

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
  Number.isSafeInteger(value) && (value as number) >= 0 && (value as number) < LARGEST
    ? (value as number)
    : wrong(path, 'count')
const time: Check<number> = (value, path) =>
  typeof value === 'number' && value >= -1 && value < LARGEST ? value : wrong(path, 'time')
const id: Check<NodeId> = (value, path) =>
  typeof value === 'string' && ID.test(value) ? value : wrong(path, 'node id (name~incarnation)')
const idOrNone: Check<NodeId> = (value, path) => (value === '' ? '' : id(value, path))
const bytes: Check<Uint8Array> = (value, path) =>
  value instanceof Uint8Array && value.length <= MOST.about ? value : wrong(path, `bytes, ${MOST.about} at most`)
/** One for the node itself, one for other voters, of each member. */
const silences: Check<Uint8Array> = (value, path) => {
  if (value === undefined) return new Uint8Array()
  return value instanceof Uint8Array && value.length <= 2 * MOST.members ? value : wrong(path, 'list of silences')
}
const flag: Check<boolean> = (value, path) => (typeof value === 'boolean' ? value : wrong(path, 'boolean'))
/** Of a later release than some peers have. */
const flagIfSaid: Check<boolean> = (value, path) => value !== undefined && flag(value, path)
const state: Check<Fact['state']> = (value, path) =>
  STATES.has(value) ? (value as Fact['state']) : wrong(path, 'state of a member')
const constant =
  <T>(wanted: T): Check<T> =>
  (value, path) =>
    value === wanted ? wanted : wrong(path, String(wanted))

const list =
  <T>(each: Check<T>, most: number): Check<T[]> =>
  (value, path) =>
    Array.isArray(value) && value.length <= most
      ? [...(value as unknown[])].map((one, i) => each(one, `${path}[${i}]`))
      : wrong(path, `list of ${most} at most`)
const distinct =
  <T>(each: Check<T>, keyOf: (one: T) => unknown): Check<T[]> =>
  (value, path) => {
    const found = list(each, MOST.members)(value, path)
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
    const made: Record<string, unknown> = {}
    for (const { key, check, step } of checks) made[key] = check((value as Record<string, unknown>)[key], path + step)
    return made as T
  }
}

const ids = distinct(id, one => one)
const why = text(MOST.why)
interface WireRoster extends Omit<Roster, 'members'> {
  /** Those who vote, where these are not all. */
  readonly few: readonly NodeId[] | undefined
}
const rosterShape = record<WireRoster>({
  cluster: id,
  number: count,
  voters: ids,
  by: id,
  few: (value, path) => (value === undefined ? undefined : ids(value, path)),
})
const roster: Check<Roster> = (value, path) => {
  const { few, voters: members, ...rest } = rosterShape(value, path)
  const voters = few ?? members
  const isRight = rest.number > 0 && voters.length > 0 && (few?.every(one => members.includes(one)) ?? true)
  return isRight ? { ...rest, members, voters } : wrong(path, 'roster: it has no number, or no voters')
}
function wireRoster({ members, voters, ...rest }: Roster): Omit<WireRoster, 'few'> & Partial<WireRoster> {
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
  return { id, roster: roster && wireRoster(roster), accepted: accepted && wireProposal(accepted) }
}
const wireProposal = ({ ballot, roster }: Proposal): object => ({ ballot, roster: wireRoster(roster) })
const acceptance = record<Acceptance>({ by: id, quiet: ids, wait: time })
const motion = record<Motion>({
  base: count,
  ballot,
  promised: ids,
  best: orNull(proposal),
  value: orNull(roster),
  accepted: distinct(acceptance, one => one.by),
})
const fact = record<Fact>({
  id,
  state,
  why,
  addresses: list(text(MOST.address), MOST.addresses),
  about: bytes,
  version: count,
})
const age: Check<readonly [NodeId, number]> = (value, path) => {
  if (!Array.isArray(value) || value.length !== 2) return wrong(path, 'pair')
  return [id(value[0], `${path}[0]`), time(value[1], `${path}[1]`)]
}
const beat = record<Beat>({
  kind: constant('beat'),
  cluster: idOrNone,
  founds: flag,
  lists: flagIfSaid,
  canBeLed: flagIfSaid,
  asks: flagIfSaid,
  number: count,
  at: time,
  heard: time,
  echo: time,
  quorum: time,
  version: count,
  since: count,
  seen: count,
  facts: distinct(fact, one => one.id),
  ages: distinct(age, one => one[0]),
  silences,
  roster: orNull(roster),
  motion: orNull(motion),
  supports: optional(flag),
  isStalled: optional(flag),
  isNameTaken: optional(flag),
  records: optional(voteRecords),
})
const expelled = record<{ kind: 'expelled'; by: NodeId; why: string }>({ kind: constant('expelled'), by: id, why })
const refused = record<Refusal>({ kind: constant('refused'), by: id, why, isFinal: optional(flag) })

/** What a peer has sent, checked and copied. Throws MembershipGarbled. */
export function membershipMessage(value: unknown): MembershipMessage {
  const kind = typeof value === 'object' && value !== null ? (value as { kind?: unknown }).kind : undefined
  if (kind === 'expelled') return expelled(value, 'message')
  if (kind === 'refused') return refused(value, 'message')
  return beat(value, 'message')
}

/** A message as it is sent. */
export function forWire(message: MembershipMessage): object {
  if (message.kind !== 'beat') return message
  const { roster, motion, records, ...rest } = message
  const { best, value } = motion ?? { best: null, value: null }
  return {
    ...rest,
    ...(records && { records: records.map(wireRecord) }),
    roster: roster && wireRoster(roster),
    motion: motion && {
      ...motion,
      best: best && wireProposal(best),
      value: value && wireRoster(value),
    },
  }
}

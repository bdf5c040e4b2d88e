// Models of locks with fencing tokens (acquire, renew, release), and of the resource that they guard (write, read).
//
// The expiry of a lease is not an operation. A lease runs from its grant, which is no earlier than its call or that of
// any operation ordered before it. Without leases, no grant expires. Only a later renewal or release may show that a
// grant was held all along. So once a grant may have expired it is *in doubt*, and others may take its permits.
//
// Invariants:
// - A grant in doubt has at most `spare` permits. Otherwise it has certainly expired, and is removed.
// - Grants in doubt come first in `held`, in the order in which they came into doubt.
import { type Operation, same, type SequentialModel, formatValue } from './model.ts'

type Grant = {
  /** The fencing token, or undefined for an acquire of unknown outcome. */
  readonly token: bigint | undefined
  readonly permits: number
  /** The earliest time at which the lease may expire. */
  readonly until: number
  /**
   * For a grant whose lease may have expired: the fewest permits that other grants have left free since its earliest
   * expiry. If this grant needs more than that, it must have expired. Infinity if it is certainly held.
   */
  readonly spare: number
}

/** The state of the lock models: a lock, and the resource that it protects. */
export interface LockState {
  readonly held: readonly Grant[]
  /** A lower bound of the current time, from the calls and lease expiries so far. */
  readonly time: number
  /** The newest token that was granted, and the newest that the resource has seen. */
  readonly newest: bigint
  readonly seen: bigint
  readonly value: unknown
}

const FREE: LockState = { held: [], time: -Infinity, newest: 0n, seen: 0n, value: null }

/** The model of a lock with fencing tokens that one holder at a time can have, for `judge`. */
export const fencedMutex = (): SequentialModel<LockState> => fencedPermits(1)

/**
 * The model of a lock with so many permits and with fencing tokens, for `judge`. `acquire` takes `{ permits, lease }`,
 * by default one permit without an end, and gives a token greater than all before, or false if the lock is taken.
 * `renew` with `{ token, lease }` and `release` with `{ token }` give true, or false if that token no longer holds the
 * lock. `write` with `{ token, value }` to the protected resource gives false exactly if a newer token was seen before.
 * `read` gives the value; with a token, it fails if a newer one was seen. Tokens are bigints, numbers or strings of
 * digits; leases use the time unit of the history.
 */
export function fencedPermits(permits: number): SequentialModel<LockState> {
  return {
    init: FREE,
    step(state, op) {
      const before = asOf(state, op)
      if (before === undefined) return undefined
      const then = { ...before, time: Math.max(before.time, op.call) }
      const after = applyOperation(then, op, permits)
      if (after === undefined) return undefined
      const isNothing = changesNothing(op) || (op.status === 'info' && after === then)
      return { state: isNothing ? state : after }
    },
    hash: ({ held, newest, seen }) => `${held.length} ${newest} ${seen}`,
    readonly: changesNothing,
    time: ({ time }) => time,
    show({ held, newest, seen, value }) {
      const holders = held.map(
        ({ token, until }) => `${token ?? '?'}${until < Infinity ? ` until ${until} at least` : ''}`,
      )
      const guarded = seen > 0n ? `; guarded: ${formatValue(value)}, written with token ${seen} or before` : ''
      return `held by ${holders.join(', ') || 'nobody'}, newest token ${newest}${guarded}`
    },
  }
}

/**
 * True if the operation cannot change the state. A refused renewal or release can: it shows that a grant has expired.
 */
const changesNothing = ({ op, output, input }: Operation) =>
  op === 'read' ? inputOf({ input }).token === undefined : output === false && (op === 'acquire' || op === 'write')

interface Input {
  token: bigint | undefined
  permits: number
  lease: number
  value: unknown
}
function inputOf({ input }: Pick<Operation, 'input'>): Input {
  const { token, permits, lease, value } = (input ?? {}) as { [field in keyof Input]?: unknown }
  return {
    token: tokenOf(token),
    permits: typeof permits === 'number' ? permits : 1,
    lease: typeof lease === 'number' ? lease : Infinity,
    value: value ?? null,
  }
}
function tokenOf(value: unknown): bigint | undefined {
  const isToken =
    typeof value === 'bigint' || Number.isSafeInteger(value) || (typeof value === 'string' && /^\d+$/.test(value))
  return isToken ? BigInt(value as bigint | number | string) : undefined
}

function applyOperation(state: LockState, op: Operation, permits: number): LockState | undefined {
  switch (op.op) {
    case 'acquire':
      return applyAcquire(state, op, permits)
    case 'renew': {
      const { token, lease } = inputOf(op)
      return applyToGrant(state, op, held => ({ ...held, token, until: Math.max(held.until, state.time + lease) }))
    }
    case 'release':
      return applyToGrant(state, op, () => undefined)
    case 'write': {
      const { token, value } = inputOf(op)
      const fits = token !== undefined && token >= state.seen && token <= state.newest
      if (op.status === 'ok' && op.output !== fits) return undefined
      return fits ? { ...state, seen: token, value } : state
    }
    case 'read': {
      const { token = state.seen } = inputOf(op)
      if (op.status === 'ok' && (token < state.seen || !same(op.output ?? null, state.value))) return undefined
      return token > state.seen ? { ...state, seen: token } : state
    }
    default:
      throw new TypeError(`a lock knows acquire, renew, release, write and read, not ${formatValue(op.op)}`)
  }
}

/** True if the grant may have expired by the time of the operation. */
const mayHaveLapsed = ({ until }: Grant, op: Operation) =>
  until <= (op.status === 'ok' ? op.return! : Infinity) && until < Infinity

function applyAcquire(state: LockState, op: Operation, permits: number): LockState | undefined {
  const asked = inputOf(op)
  if (op.status === 'ok' && op.output === false) return state.held.length > 0 ? state : undefined
  const token = tokenOf(op.output)
  if (op.status === 'ok' && (token === undefined || token <= state.newest)) return undefined
  const isCertain = (held: Grant): boolean => held.spare === Infinity && !mayHaveLapsed(held, op)
  const certain = state.held.filter(isCertain)
  const spare = certain.reduce((left, held) => left - held.permits, permits - asked.permits)
  if (spare < 0) return undefined
  const inDoubt = state.held.filter(held => !isCertain(held))
  const time = Math.max(state.time, roomSince(state.held, permits - asked.permits))
  const granted = { token, permits: asked.permits, until: time + asked.lease, spare: Infinity }
  const held = [
    ...inDoubt.map(each => ({ ...each, spare: Math.min(each.spare, spare) })),
    ...[...certain, granted].sort((a, b) => a.until - b.until),
  ]
  return withoutExpired({ ...state, held, time, newest: token ?? state.newest })
}
/** Returns the earliest time by which enough grants can have expired that the rest hold at most `permits`. */
function roomSince(held: readonly Grant[], permits: number): number {
  let taken = held.reduce((sum, each) => sum + each.permits, 0)
  let time = -Infinity
  for (const each of held.toSorted((a, b) => a.until - b.until)) {
    if (taken <= permits) break
    taken -= each.permits
    time = each.until
  }
  return time
}

/**
 * Applies a renewal or a release to its grant. Returns undefined if the operation's output is impossible in this state.
 */
function applyToGrant(
  state: LockState,
  op: Operation,
  change: (held: Grant) => Grant | undefined,
): LockState | undefined {
  const { token } = inputOf(op)
  const grant = token === undefined ? undefined : state.held.find(each => each.token === token)
  const without = ({ held }: LockState): readonly Grant[] => held.filter(each => each.token !== token)
  if (grant === undefined) return op.status === 'ok' && op.output === true ? undefined : state
  if (op.status === 'ok' && op.output === false) {
    // The grant had expired, even if no other client has taken its permits yet.
    const time = Math.max(state.time, grant.until)
    return mayHaveLapsed(grant, op) ? { ...state, held: without(state), time } : undefined
  }
  const after = change({ ...grant, spare: Infinity })
  // A release without a confirmed result proves nothing: the grant may have expired before it.
  if (after === undefined && op.output !== true) return { ...state, held: without(state) }
  const known = withCertain(state, grant)
  return { ...known, held: after === undefined ? without(known) : [...without(known), after] }
}

/**
 * Marks as certain the grants whose leases cannot have expired by the time of `op`. Returns undefined if `op` returned
 * before the state's time.
 */
function asOf(state: LockState, op: Operation): LockState | undefined {
  if (op.status === 'ok' && op.return! < state.time) return undefined
  const stillHeld = state.held.find(each => each.spare < Infinity && !mayHaveLapsed(each, op))
  return stillHeld === undefined ? state : asOf(withCertain(state, stillHeld), op)
}

/** Marks a grant whose lease might have expired as held all along, which leaves fewer permits for other such grants. */
function withCertain(state: LockState, known: Grant): LockState {
  if (known.spare === Infinity) return state
  const at = state.held.indexOf(known)
  const left = known.spare - known.permits
  const others = state.held.toSpliced(at, 1).map((each, n) => ({
    ...each,
    // Grants that became possibly expired before this one have already counted its permits up to that point.
    spare: n < at ? Math.min(each.spare, left) : each.spare - known.permits,
  }))
  return withoutExpired({ ...state, held: [...others, { ...known, spare: Infinity }] })
}

function withoutExpired(state: LockState): LockState {
  const expired = state.held.filter(({ permits, spare }) => permits > spare)
  if (expired.length === 0) return state
  const time = Math.max(state.time, ...expired.map(({ until }) => until))
  return { ...state, held: state.held.filter(each => !expired.includes(each)), time }
}

// The group proxy: a thread's client of a replicated group. It holds a session, finds the leader, and retries each call
// until it is answered or times out. If the leader changes, all unanswered calls go to the next one, in order.
//
// Invariants:
// - Calls are applied in arrival order and at most once, because the group deduplicates by session and number.
// - Numbers have no gaps. An abandoned call's number is sent without its command, so the call cannot run later.
// - A call is answered, or fails shortly before its deadline (client/expiry.ts). A failed tell becomes a dead letter.
// - A call that times out has `ran: 'no'` only if it was never sent.
import {
  ActorStopped,
  after,
  type AnyRef,
  behavior,
  type Ended,
  type Later,
  type Ref,
  Refusal,
  select,
} from '@troupe/actors'
import {
  type CallKey,
  declareTraits,
  handlerOf,
  type NumberedTell,
  ONCE,
  readCall,
  remainingTime,
  type Sealed,
  TELL_BATCH,
  writeCall,
} from '@troupe/actors/hosting'
import { clock, isPlaceGone, isWorking, keyForwarderOf, retry, seal, stopIfIdle, unseal } from '@troupe/actors/internal'
import type { Ballot } from '../ballot.ts'
import type { Outcome } from '../log/replica-events.ts'
import {
  addWrite,
  countWaiting,
  type ProxyState,
  type ProxyContext,
  isDormant,
  isIdle,
  initialProxyState,
  type PendingWrite,
  scheduleFlush,
  type WaitingCall,
} from './client/calls.ts'
import {
  DEADLINE_MARGIN_MS,
  expireCalls,
  fail,
  LEADER_TIMEOUT_MS,
  nextExpiry,
  TICK_INTERVAL_MS,
  OPENING,
} from './client/expiry.ts'
import type { CallResult, Command } from './machine/command.ts'
import { KEY_RETENTION_MS } from './machine/keyed-answers.ts'
import { GroupRefused } from './group-errors.ts'
import { findOrStartReplicas, wasDeleted } from './group-status.ts'
import { noteContact, threadSilence } from './liveness.ts'
import { noteRoundTrip, releasePermit, tryPermit, yieldPermit } from './client/permits.ts'
import {
  followLeader,
  idOf,
  askForLeader,
  isBetterLeader,
  isRuledOut,
  lacksMajority,
  updateContacts,
  ruleOut,
  searchReplicas,
  searchMissingReplicas,
  handleRedirect,
} from './client/leader-search.ts'
import { isPendingTell, rejectCall, reportStopped } from './client/lost-tells.ts'
import type { RunningReplica } from './node-replicas.ts'
import { enqueueNumbered, takeProbe } from './client/numbered-tells.ts'
import { parkSession, resumeSession } from './client/parked-sessions.ts'
import { admit, maxInFlight, paceTells, tryShed } from './client/overload.ts'
import type { CallKind } from './client/window.ts'
import type { ReplicaEndpoint, NumberedKey, ReplicaResponse } from './replica-messages.ts'
import type { ReplicaSpec } from './replica-spec.ts'

/** The tag, passed in place of an entity key, that marks a message to a replicated actor as an ordinary call. */
export const CALL = ''
/** The tag, passed in place of an entity key, that marks a message as a read that any replica may answer. */
export const STALE = 'stale'
/**
 * The tag, passed in place of an entity key, that marks a message as the request to create a replicated actor's state.
 */
export const BEGIN = 'begin'
/**
 * The tag, passed in place of an entity key, that marks a message as a call to inspect or change the set of replicas.
 */
export const MEMBERS = 'members'

/** The built-in handler by which followers subscribe. With `true` as one more argument, its turn counts as no change. */
const FOLLOW = '~follow'

/** If the leader is silent for this long, the proxy asks all replicas who leads. */
const LEADER_INQUIRY_MS = 2 * TICK_INTERVAL_MS
/**
 * The timeout for a silent leader in a group of one replica. Longer than LEADER_TIMEOUT_MS, as no other replica can
 * answer, and a search adds to its load.
 */
const SOLE_LEADER_TIMEOUT_MS = 3_000
/**
 * How often a proxy that reaches the leader through another replica (a relay) checks whether it can reach the leader
 * directly again.
 */
const DIRECT_RETRY_INTERVAL_MS = 5_000
/** How much longer a key's leader may be silent while its thread answers other keys. */
const BUSY_LEADER_GRACE_MS = 3_000
/** The longest time between two ticks of a key's proxy that waits for a permit. */
const QUEUED_TICK_INTERVAL_MS = 5_000
/** How long a management call waits for a replica that has just started to find its supervisor. */
const SUPERVISOR_WAIT = { every: 50, within: 1_000 }

export const groupProxy = behavior(import.meta, {
  name: 'way to replicas',
  state: initialProxyState,
  started(ctx) {
    resumeSession(ctx)
  },
  stopping(ctx) {
    parkSession(ctx)
    releasePermit(ctx)
    for (const call of [...ctx.state.pending.values(), ...ctx.state.backlog]) reportStopped(ctx, call)
  },
  handlers: {
    route(ctx, key: string, method: string, ...args: unknown[]): Later<unknown> | undefined {
      const { state } = ctx
      const keyed = method === ONCE ? readCall(method, args) : undefined
      const once = keyed && keyInGroup(keyed.key!, keyed.handler)
      if (keyed !== undefined) [method, ...args] = writeCall({ ...keyed, key: undefined })
      if (key === MEMBERS) return callSupervisor(ctx, method, args)
      const handler = key === BEGIN ? OPENING : handlerOf(ctx, method)
      const ms = remainingTime(ctx)
      const asked = ms < Infinity
      const isRead = asked && (key === STALE || (key === CALL && state.readonly.has(handler)))
      if (!admit(ctx, asked)) return undefined
      if (isIdle(state)) state.lastContactAt = clock(ctx)
      if (key === BEGIN) state.fate = undefined // the opening has just found or founded a group of this name
      if (key === BEGIN && args[1] !== undefined) state.isKeyed = true
      // log the entity key before the command that creates the state, as the initial state may depend on it
      if (key === BEGIN && args[1] !== undefined) enqueueOwn(ctx, ['key', args[1] as string])
      if (method === FOLLOW) args.push(true)
      const call = ['call', method, args, ctx.sender, asked && once?.isTell !== true] as const
      const command: Command =
        key === BEGIN
          ? ['begin', args[0]]
          : once === undefined
            ? call
            : [...call, once.key, once.digest ?? once.softDigest, (once.keepMs ?? Infinity) > KEY_RETENTION_MS]
      const sealed = seal(ctx, command)
      const reply = ctx.later<unknown>()
      if (isRead) {
        const startedAt = clock(ctx)
        const reading = {
          reply,
          startedAt,
          until: startedAt + ms - DEADLINE_MARGIN_MS,
          sender: ctx.sender,
          handler,
          query: sealed,
          isStale: key === STALE,
          position: state.writes,
          isSent: false,
          isQueued: key !== STALE,
          tries: 0,
        }
        state.reading.set(++state.reads, reading)
      } else enqueue(ctx, sealed, asked ? reply : undefined, ms, once, handler)
      state.hasTells ||= !asked
      paceTells(ctx)
      scheduleFlush(ctx)
      scheduleTick(ctx)
      return reply
    },
    /**
     * Submits tells from another replicated group, numbered for deduplication, and replies once they are decided. The
     * sender then stops resending them.
     */
    routeOnce(ctx, _key: string, from: string, number: number, method: string, ...args: unknown[]): Later<void> {
      const { state } = ctx
      if (isIdle(state)) state.lastContactAt = clock(ctx)
      const arrived = ctx.later<void>()
      const tells: NumberedTell[] = method === TELL_BATCH ? (args[0] as NumberedTell[]) : [[number, method, args]]
      const commands = tells.map(([tellNumber, name, values, sender]) =>
        seal(ctx, ['once', from, tellNumber, name, values, sender] satisfies Command),
      )
      enqueueNumbered(ctx, { commands, arrived })
      scheduleFlush(ctx)
      scheduleTick(ctx)
      return arrived
    },
    stopKey(ctx): never {
      throw new GroupRefused(`${ctx.state.group}: a replicated actor cannot be stopped through its ref`)
    },
    /** Sends all calls that have arrived since the last flush as one batch. */
    flush(ctx): void {
      ctx.state.isFlushScheduled = false
      send(ctx)
    },
    answers(
      ctx,
      incarnation: number,
      leader: Ref<ReplicaEndpoint> | undefined,
      all: readonly ReplicaResponse[],
      isRelayed = false,
      ballot?: Ballot,
      writeCost?: number,
      readCost?: number,
    ): void {
      const { state } = ctx
      const from = ctx.sender?.id
      if (state.isKeyed && !isRelayed && from !== undefined) noteContact(ctx, ctx.sender!)
      const isItself = from === idOf(leader)
      const isAsked = from === idOf(state.leader)
      // switch if a better leader is offered, or if the leader has restarted and so has lost the calls sent to it
      const isOffered =
        all.length === 0 && leader !== undefined && isBetterLeader(ctx, leader, isItself, isRelayed, ballot)
      if (isAsked ? state.incarnation !== 0 && state.incarnation !== incarnation : isOffered)
        followLeader(ctx, leader, isRelayed && isItself)
      if (isOffered && isItself && !isAsked) state.isStalled = false
      if (from === idOf(state.leader)) {
        state.incarnation = incarnation
        if (!isRelayed) state.isCutOff = false
      }
      if (all.length === 0 && idOf(leader) === idOf(state.leader)) state.ballot = ballot
      if (all.length === 0) return
      if (isAsked) {
        state.lastContactAt = clock(ctx)
        state.window.fit(writeCost, readCost)
      }
      const { session, answeredAt } = state
      let isLost = false
      for (const response of all) isLost = handleResponse(ctx, response) || isLost
      paceTells(ctx)
      if (state.isKeyed) {
        if (isAsked && session === 0 && state.session !== 0)
          noteRoundTrip(ctx, ctx.sender!, clock(ctx) - state.openingAt)
        if (state.answeredAt !== answeredAt || countWaiting(state) === 0) yieldPermit(ctx)
        if (isIdle(state)) cancelTick(ctx)
      }
      if (isLost && isAsked) handleRedirect(ctx, ctx.sender as unknown as Ref<ReplicaEndpoint>, leader)
      else if (state.isHeld) scheduleFlush(ctx)
    },
    settled(ctx, all: readonly (readonly [number, Sealed])[]): void {
      const { deferred, receivedReplies } = ctx.state
      if (ctx.sender?.id === (ctx.state.leader as AnyRef | undefined)?.id) ctx.state.lastContactAt = clock(ctx)
      for (const [number, answer] of all) {
        const waiting = deferred.get(number)
        deferred.delete(number)
        receivedReplies.push(number)
        if (waiting !== undefined) deliverAnswer(ctx, waiting, answer)
      }
    },
    /** The periodic tick while calls wait: expires calls, and detects a silent leader. */
    look(ctx): void {
      const { state } = ctx
      cancelTick(ctx)
      expireCalls(ctx)
      if (state.receivedReplies.length > 0) enqueueOwn(ctx, ['heard', state.receivedReplies.splice(0)])
      const now = clock(ctx)
      state.refusal = undefined
      paceTells(ctx)
      if (isIdle(state) || isDormant(state)) return releasePermit(ctx)
      retryStaleReads(state, now)
      if (!tryPermit(ctx)) {
        sendStaleReads(state)
        return scheduleTick(ctx, Math.max(TICK_INTERVAL_MS, Math.min(nextExpiry(state) - now, QUEUED_TICK_INTERVAL_MS)))
      }
      const silence = leaderSilence(ctx, now)
      searchMissingReplicas(ctx, now)
      if (state.leader !== undefined && silence > (state.size === 1 ? SOLE_LEADER_TIMEOUT_MS : LEADER_TIMEOUT_MS)) {
        state.isCutOff = true
        followLeader(ctx, undefined)
      } else if (state.isRelayed && now - state.inquiredAt > DIRECT_RETRY_INTERVAL_MS) askForLeader(ctx, now)
      else if (silence > LEADER_INQUIRY_MS && countWaiting(state) > 0) {
        // ask who leads less often as the silence grows: replicas announce a new leader anyway, and may only be busy
        if (now - state.inquiredAt > silence / 2) askForLeader(ctx, now)
      } else if (now - state.lastContactAt > LEADER_TIMEOUT_MS / 2 && state.deferred.size > 0)
        state.leader?.tell.waits([...state.deferred.keys()])
      if (state.isKeyed && state.permit === undefined) return scheduleTick(ctx, LEADER_TIMEOUT_MS / 3) // only deferred replies wait
      scheduleFlush(ctx) // resend the calls that the leader refused because its queue was full
      scheduleTick(ctx)
    },
    sought(ctx, found: readonly RunningReplica[]): void {
      const { state } = ctx
      state.isSearching = false
      const fresh = updateContacts(ctx, found)
      if (found.length === 0) return handleAbsence(ctx)
      if (!found.some(({ seat }) => seat.founders[0] === state.spec?.founders[0])) followFounding(ctx, found[0]!.seat)
      state.isKeyed ||= found[0]!.seat.options.isKeyed === true
      state.readonly = new Set(found[0]!.readonly)
      if (state.isKeyed || hasUnsentStaleRead(state)) scheduleFlush(ctx)
      if (state.leader !== undefined) {
        for (const replica of fresh) replica.tell.leads()
        return
      }
      const now = clock(ctx)
      // if the proxy cannot reach the leader, trying a follower is useless, as it would redirect to that same leader;
      // a key saves the messages of a wrong guess
      const untried = state.isCutOff || state.isKeyed ? [] : found.filter(({ ref }) => !isRuledOut(ctx, ref))
      if (untried.length > 0) followLeader(ctx, untried[Math.floor(ctx.random() * untried.length)]!.ref)
      // a newly found replica does not know this proxy yet, so subscribe to its leader announcements
      else if (fresh.length > 0 || now - state.inquiredAt > LEADER_TIMEOUT_MS) askForLeader(ctx, now)
    },
    ended(ctx, id: string, _how: Ended): void {
      const { state } = ctx
      const isUnused = state.isKeyed && isIdle(state) && idOf(state.leader) === id && !isWorking(ctx)
      // the key has probably gone to sleep, and the next call spawns its proxies again
      if (isUnused && state.supervisorCalls === 0 && !isPlaceGone(ctx, state.leader!)) {
        stopForwarder(ctx)
        return ctx.stop()
      }
      ruleOut(ctx, id)
      if (idOf(ctx.state.leader) === id) followLeader(ctx, undefined)
    },
  },
  // answers have their own queue: behind calls they would wait, and be dropped if the mailbox is full
  options: { answers: { interleave: true }, settled: { interleave: true } },
  supervision: { onFault: 'resume' },
})
// responses to a proxy that has stopped may be dropped silently; a running proxy asks again for any that are lost
declareTraits(groupProxy, {
  label: 'replicated group proxy',
  router: true,
  internal: true,
  idempotencyKeys: true,
  tellBatches: true,
  heldTells: ({ pending, backlog, hasTells }: ProxyState) =>
    hasTells
      ? [...pending.values(), ...backlog].filter(call => isPendingTell(call) && call.handler !== undefined).length
      : 0,
  userKey: () => undefined,
  essential: [BEGIN, MEMBERS],
  expendable: ['answers', 'settled'],
})

/** Handles a search that has found no replica, as after a deletion. */
function handleAbsence(ctx: ProxyContext): void {
  const { state } = ctx
  const { spec } = state
  // only a new forwarder asks the key's shard to create it again; if a leader still answers, only the search has failed
  if (state.isKeyed && state.leader === undefined) stopForwarder(ctx)
  if (spec === undefined || state.fate !== undefined) return
  void wasDeleted(ctx, spec).then(isDeleted => isDeleted && state.spec === spec && (state.fate = 'deleted'))
}
function stopForwarder(ctx: ProxyContext): void {
  const forwarder = keyForwarderOf(ctx)
  if (forwarder !== undefined) stopIfIdle(ctx, forwarder).catch(() => {}) // the system is closing
}
/** Starts a new session if the group was deleted and created again, as the old numbers may now be another client's. */
function followFounding(ctx: ProxyContext, spec: ReplicaSpec): void {
  const { state } = ctx
  const isReplaced = state.spec !== undefined
  state.spec = spec
  if (!isReplaced) return
  state.fate ??= 'replaced by a new group of this name'
  for (const call of state.deferred.values()) fail(ctx, call)
  state.deferred.clear()
  state.receivedReplies = []
  renewSession(ctx, 0, false)
  state.fate = undefined
}

/** Returns the ms for which the leader has been silent. That of a key is judged by its whole thread, for a while. */
function leaderSilence(ctx: ProxyContext, now: number): number {
  const { isKeyed, isRelayed, leader, lastContactAt } = ctx.state
  const silence = now - lastContactAt
  if (!isKeyed || isRelayed) return silence
  return Math.max(Math.min(silence, threadSilence(ctx, leader)), silence - BUSY_LEADER_GRACE_MS)
}

/** A group has one table of keys for all its handlers. A gateway's key has the handler in it, and a ref's gets it here. */
const keyInGroup = (key: CallKey, handler: string): CallKey =>
  key.softDigest === undefined ? key : { ...key, key: `${handler}/${key.key}` }

type Methods = Record<string, (...args: unknown[]) => unknown>
/** Forwards a management call to the group's supervisor, whose ref any replica can supply. */
function callSupervisor(ctx: ProxyContext, method: string, args: readonly unknown[]): Later<unknown> {
  const reply = ctx.later<unknown>()
  const end = clock(ctx) + remainingTime(ctx)
  const { state } = ctx
  const { group } = state
  const go = async (): Promise<unknown> => {
    for (const { ref, seat } of await findOrStartReplicas(ctx, group)) {
      let asks: Methods | undefined
      try {
        const supervisor = await retry(SUPERVISOR_WAIT, () => ref.ask.warden())
        asks = supervisor?.with({ deadline: end - clock(ctx) }).ask as Methods | undefined
        if (asks !== undefined) return await asks[method]!(...args)
      } catch (error) {
        const fellAsleep = seat.options.isKeyed && error instanceof ActorStopped && error.ran === 'no'
        if (fellAsleep && clock(ctx) < end) return await select({ later: after(TICK_INTERVAL_MS) }).then(go)
        if (asks !== undefined) throw error
      }
    }
    throw new GroupRefused(`${group}: none of its replicas can be reached`)
  }
  state.supervisorCalls++
  void go()
    .then(
      value => reply.resolve(value),
      (error: Error) => reply.reject(error),
    )
    .finally(() => state.supervisorCalls--)
  return reply
}

// ── the queue ───────────────────────────────────────────────────────────────────────────────────────────────────
/** Schedules a tick in `ms`, unless one is due sooner. */
function scheduleTick(ctx: ProxyContext, ms = TICK_INTERVAL_MS): void {
  const { state } = ctx
  if (state.tick !== undefined && (!state.isKeyed || state.tickAt <= clock(ctx) + ms)) return
  ctx.cancel(state.tick)
  state.tick = ctx.after(ms, 'look')
  state.tickAt = clock(ctx) + ms
}
function cancelTick(ctx: ProxyContext): void {
  ctx.cancel(ctx.state.tick)
  ctx.state.tick = undefined
}
function enqueue(
  ctx: ProxyContext,
  command: Sealed,
  reply: Later<unknown> | undefined,
  ms: number,
  key?: CallKey,
  handler?: string,
): void {
  const { state } = ctx
  const startedAt = clock(ctx)
  const until = startedAt + ms - DEADLINE_MARGIN_MS
  const sender = reply && ctx.sender
  const position = state.writes++
  addWrite(state, {
    reply,
    startedAt,
    until,
    sender,
    command,
    position,
    isSent: false,
    key,
    handler,
  })
}
/** Queues a command of the proxy itself, for which no caller waits. */
function enqueueOwn(ctx: ProxyContext, command: Command): void {
  enqueue(ctx, seal(ctx, command), undefined, Infinity)
}

// ── out ─────────────────────────────────────────────────────────────────────────────────────────────────────────

function send(ctx: ProxyContext): void {
  const { state } = ctx
  const { leader, pending } = state
  sendStaleReads(state)
  if (state.size === 0) state.isKeyed ||= keyForwarderOf(ctx) !== undefined
  if (state.isKeyed) {
    if (isDormant(state)) return releasePermit(ctx)
    if (!tryPermit(ctx)) return
    if (lacksMajority(ctx)) searchMissingReplicas(ctx, clock(ctx))
    if (state.owesInquiry) askForLeader(ctx, clock(ctx))
    scheduleTick(ctx)
  }
  if (leader === undefined) return searchReplicas(ctx)
  numberWrites(ctx)
  if (pending.size > 0 && state.session === 0) {
    if (state.isOpening) return
    state.isOpening = true
    state.openingAt = clock(ctx)
    return leader.tell.open(0)
  }
  const held = sendWrites(ctx, leader)
  const hasMoreReads = sendReads(ctx, leader, held)
  state.isHeld = held < Infinity || hasMoreReads
}
function sendStaleReads({ reading, contacts }: ProxyState): void {
  for (const [number, read] of reading) {
    if (!read.isStale || read.isSent || contacts.length === 0) continue
    read.isSent = true
    contacts[read.tries % contacts.length]!.tell.read(number, read.query, true)
  }
}
/** Gives numbers to the writes of the backlog for which the window has room. */
function numberWrites(ctx: ProxyContext): void {
  const { state } = ctx
  const { backlog, pending } = state
  for (const call of backlog) {
    if (pending.size >= maxInFlight(ctx, 'writes')) return
    backlog.delete(call)
    if (!tryShed(ctx, 'writes', call, backlog.size)) pending.set(state.next++, call)
  }
}
/**
 * Sends the reads that arrived before the write at position `held`, the first not yet sent. Returns true if the limit of
 * reads in flight is reached and more wait.
 */
function sendReads(ctx: ProxyContext, leader: Ref<ReplicaEndpoint>, held: number): boolean {
  const { reading } = ctx.state
  const maxReads = maxInFlight(ctx, 'reads')
  let ahead = 0
  for (const [number, read] of reading) {
    if (read.position > held) return false
    if (!read.isStale && ahead >= maxReads) return true
    if (read.isQueued && tryShed(ctx, 'reads', read, reading.size - ahead - 1)) {
      reading.delete(number)
      continue
    }
    if (!read.isStale) ahead++
    if (read.isSent) continue
    read.isQueued = false
    read.isSent = true
    leader.tell.read(number, read.query, read.isStale)
  }
  return false
}
/**
 * Sends the unsent writes that fit the limit of calls in flight, one message per range of consecutive sequence numbers.
 * Returns the position of the first write that is held back, or Infinity.
 */
function sendWrites(ctx: ProxyContext, leader: Ref<ReplicaEndpoint>): number {
  const { session, pending, backlog, next, window } = ctx.state
  const answered = pending.keys().next().value ?? next
  let first = 0
  let run: (Sealed | undefined)[] = []
  let keys: NumberedKey[] | undefined
  const end = (): void => {
    if (keys !== undefined) leader.tell.submit(session, answered, first, run, keys)
    else if (run.length > 0) leader.tell.submit(session, answered, first, run)
    run = []
    keys = undefined
  }
  let held = backlog.size === 0 ? Infinity : backlog.values().next().value!.position
  let room = window.writes
  for (const [number, call] of pending) {
    if (room-- === 0) {
      held = call.position
      break
    }
    if (call.isSent || number !== first + run.length) end()
    if (call.isSent) continue
    if (run.length === 0) first = number
    call.isSent = true
    call.open = (call.open ?? 0) + 1
    run.push(call.command)
    if (call.key === undefined) continue
    const { key, age, digest, softDigest } = call.key
    keys ??= []
    keys.push([number, key, age && age + clock(ctx) - call.startedAt, digest, softDigest])
  }
  end()
  return held
}

/**
 * True if a stale read (one that any replica may answer) has not been sent yet, as happens while no replica is known.
 */
function hasUnsentStaleRead({ reading }: ProxyState): boolean {
  return reading.values().some(({ isStale, isSent }) => isStale && !isSent)
}
/** Moves stale reads that have waited too long to the next replica, as the previous one may be unreachable. */
function retryStaleReads({ reading }: ProxyState, now: number): void {
  for (const read of reading.values()) {
    if (!read.isStale || now - read.startedAt <= LEADER_INQUIRY_MS * (read.tries + 1)) continue
    read.tries++
    read.isSent = false
  }
}
// ── in ──────────────────────────────────────────────────────────────────────────────────────────────────────────

/** The outcomes that prove that one send of a call was not applied. */
const NOT_APPLIED = new Set<Outcome<Sealed>['kind']>(['not-leader', 'full', 'early', 'expired'])

/** Handles one response from a replica. Returns true if it shows that the replica does not lead. */
export function handleResponse(ctx: ProxyContext, [what, number, outcome, session]: ReplicaResponse): boolean {
  const { state } = ctx
  // ignore a response from an earlier session, as call numbers restart with each session
  const call = what === 'call' && session === state.session ? state.pending.get(number) : undefined
  if (call !== undefined && NOT_APPLIED.has(outcome.kind)) call.open!--
  if (outcome.kind === 'not-leader' || outcome.kind === 'unknown') return true
  if (what === 'read') return handleReadResponse(ctx, number, outcome)
  if (what === 'open') {
    state.isOpening = false
    // ignore a second session, opened by a retry: the numbers continue in the first
    if (outcome.kind === 'opened' && state.session === 0) state.session = outcome.session
    scheduleFlush(ctx)
    return false
  }
  if (call === undefined) return false
  switch (outcome.kind) {
    case 'early':
      for (const [later, laterCall] of state.pending) if (later >= outcome.next) laterCall.isSent = false
      scheduleFlush(ctx)
      return false
    case 'full':
      call.isSent = false // the next tick sends the call again
      return false
    case 'expired':
      renewSession(ctx, number, call.open === 0)
      return false
    case 'done':
      noteAnswer(state, 'writes', call)
      state.writtenAt = state.answeredAt
      deliverAnswer(ctx, call, outcome.reply)
      call.arrived?.resolve()
      state.isStallLogged = false
      break
    default:
      if (call.key === undefined) fail(ctx, call)
      else rejectInDoubt(ctx, call)
  }
  state.pending.delete(number)
  return false
}
function handleReadResponse(ctx: ProxyContext, number: number, outcome: Outcome<Sealed>): boolean {
  const { reading } = ctx.state
  const read = reading.get(number)
  if (read === undefined) return false
  if (outcome.kind !== 'read' || (read.isProbe && !takeProbe(ctx, unseal(ctx, outcome.reply) as CallResult))) {
    read.isSent = false
    return false
  }
  reading.delete(number)
  if (read.isProbe) {
    scheduleFlush(ctx)
    return false
  }
  if (!read.isStale) noteAnswer(ctx.state, 'reads', read)
  deliverAnswer(ctx, read, outcome.reply, read.isStale ? outcome.age : undefined)
  return false
}
function noteAnswer(state: ProxyState, kind: CallKind, { startedAt }: WaitingCall): void {
  state.answeredAt = state.lastContactAt
  state.window.answered(kind, state.answeredAt - startedAt)
}
/** Passes an answer to its caller, or starts waiting for a deferred reply. `age` is set for stale reads. */
function deliverAnswer(
  ctx: ProxyContext,
  waiting: WaitingCall & Partial<PendingWrite>,
  sealed: Sealed,
  age?: number,
): void {
  const answer = unseal(ctx, sealed) as CallResult
  if (waiting.key?.isTell === true && !('error' in answer)) waiting.reply?.resolve(undefined)
  else if ('late' in answer) {
    ctx.state.deferred.set(answer.late, waiting)
    ctx.state.leader?.tell.waits([answer.late])
  } else if ('error' in answer) rejectCall(ctx, waiting, answer.error)
  else waiting.reply?.resolve(age === undefined ? answer.value : { value: answer.value, age })
}

/**
 * Handles an expired session: renumbers the unapplied calls for a new session, and fails those that may have been
 * applied. `isSure` means that call number `from` is known not to be applied, and so no later call is.
 */
function renewSession(ctx: ProxyContext, from: number, isSure: boolean): void {
  const { state } = ctx
  const { pending } = state
  const all = [...pending]
  pending.clear()
  state.session = 0
  state.next = 1
  for (const [number, call] of all) {
    const isLost = call.open && !(isSure && number >= from)
    if (isLost && call.isNumbered !== true) fail(ctx, call)
    else pending.set(state.next++, Object.assign(call, { isSent: false, open: call.open && 0 }))
  }
  scheduleFlush(ctx)
}
/** Rejects a repeated call with an idempotency key, when it is unknown whether the first attempt ran. */
function rejectInDoubt(ctx: ProxyContext, call: PendingWrite): void {
  const message = `${ctx.state.group}: this call is a repeat, and it is not known whether the first one ran`
  rejectCall(ctx, call, new Refusal('in-doubt', undefined, { message, ran: 'unknown' }))
}

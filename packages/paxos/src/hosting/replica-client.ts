// A thread's way to a replicated group: a client with a session, which finds the leader, follows it, and asks again
// until a call is answered or its time is over.
//
//   enqueue ──▶ sent to the leader ─ answered ──▶ whoever has asked
//       ▲            └─ it does not lead, or is silent: all that is not answered goes to the next one, in order
//
// Invariants: calls are applied in the order in which they came, each at most once, however often they are sent: the
// group knows session and number. A number is never left out: of a call that is given up the number goes on without it,
// so it is not made later. A call is answered by the group, or fails with NoQuorum shortly before whoever asks would
// give up without knowing why; with `ran: 'no'` only if it was never sent. A tell then is a dead letter.
import { type AnyRef, behavior, type Ended, type Later, type Ref, Refusal } from '@troupe/actors'
import {
  type CallKey,
  clock,
  expendable,
  handlerOf,
  type NumberedTell,
  ONCE,
  patience,
  remembersCalls,
  replicasKnowSenders,
  routesOwnKeys,
  seal,
  type Sealed,
  TELL_BATCH,
  unseal,
} from '@troupe/actors/hosting'
import type { Ballot } from '../ballot.ts'
import type { Outcome } from '../log/replica-events.ts'
import { type Calls, type GatewayContext, isIdle, noCalls, type Pending, soon, type Waiting } from './calls.ts'
import type { Answer, Command } from './command.ts'
import { GroupRefused, NoQuorum } from './group-errors.ts'
import { replicasOf } from './group-status.ts'
import {
  follow,
  idOf,
  inquire,
  isBetter,
  isRuledOut,
  meet,
  ruleOut,
  seek,
  seekMissing,
  turnedAway,
} from './leader-search.ts'
import { reportGivenUp, reportRejected, reportStopped } from './lost-tells.ts'
import type { RunningReplica } from './node-replicas.ts'
import { enqueueNumbered, takeProbe } from './numbered-tells.ts'
import { admit, review } from './overload.ts'
import type { Entry, KeyOf, Told } from './replica-driver.ts'

/** Keys of a group's one actor: how it is called. */
export const [CALL, STALE, BEGIN, MEMBERS] = ['', 'stale', 'begin', 'members'] as const

interface Supervised {
  warden(): Ref<Record<string, (...args: unknown[]) => unknown>> | undefined
}

/**
 * ms between two looks at what waits; after which all are asked who leads; and after which the leader is asked no more.
 */
const LOOK = 50
const [HUSH, SILENCE] = [2 * LOOK, 750]
/** In place of SILENCE for a group of one replica: no other one can answer, and a search adds to its node's work. */
const SOLE_SILENCE_MS = 3_000
/** ms after which a client on a relay asks whether the leader can be reached again. */
const RETURN = 5_000
/** ms before the end of an ask at which it is said why: whoever asks would only know that its time is over. */
const AHEAD = 2 * LOOK
/** ms for which a tell is tried. */
const TELLS = 30_000

export const gateway = behavior(import.meta, {
  name: 'way to replicas',
  state: noCalls,
  stopping(ctx) {
    for (const call of ctx.state.pending.values()) reportStopped(ctx, call)
  },
  handlers: {
    route(ctx, key: string, called: string, ...args: unknown[]): Later<unknown> {
      const { state } = ctx
      const once = called === ONCE ? (args.shift() as CallKey) : undefined
      const method = once === undefined ? called : (args.shift() as string)
      if (key === MEMBERS) return manage(ctx, method, args)
      const handler = handlerOf(ctx, method, true)
      const ms = patience(ctx)
      const asked = ms < Infinity
      const isRead = asked && (key === STALE || (key === CALL && state.readonly.has(handler)))
      if (isRead) admit(state, key === STALE ? 'stale' : 'read', ms)
      else admit(state, 'write', asked ? Math.min(ms, TELLS) : Infinity)
      if (isIdle(state)) state.heardAt = clock(ctx)
      // ahead of the state, which may be made of it
      if (key === BEGIN && args[1] !== undefined)
        enqueue(ctx, seal(ctx, ['key', args[1] as string] satisfies Command), undefined, TELLS)
      const call = ['call', method, args, ctx.sender, asked && once?.isTell !== true] as const
      const command: Command =
        key === BEGIN ? ['begin', args[0]] : once === undefined ? call : [...call, once.key, once.digest]
      const sealed = seal(ctx, command)
      const reply = ctx.later<unknown>()
      if (isRead) {
        const since = clock(ctx)
        const reading = {
          reply,
          since,
          until: since + ms,
          query: sealed,
          isStale: key === STALE,
          next: state.next,
          isSent: false,
          tries: 0,
        }
        state.reading.set(++state.reads, reading)
      } else enqueue(ctx, sealed, asked ? reply : undefined, Math.min(ms, TELLS), once)
      soon(ctx)
      beat(ctx)
      return reply
    },
    /** Answers when that is decided: a group that tells this one forgets it then. */
    routeOnce(ctx, _key: string, from: string, number: number, method: string, ...args: unknown[]): Later<void> {
      const { state } = ctx
      if (isIdle(state)) state.heardAt = clock(ctx)
      const arrived = ctx.later<void>()
      const tells: NumberedTell[] = method === TELL_BATCH ? (args[0] as NumberedTell[]) : [[number, method, args]]
      const hasSenders = replicasKnowSenders(ctx)
      const commands = tells.map(([own, name, values, sender]) =>
        seal(ctx, ['once', from, own, name, values, hasSenders ? sender : undefined] satisfies Command),
      )
      enqueueNumbered(ctx, { commands, arrived })
      soon(ctx)
      beat(ctx)
      return arrived
    },
    stopKey(ctx): never {
      throw new GroupRefused(`${ctx.state.group}: a replicated actor cannot be stopped through its ref`)
    },
    /** All that has come meanwhile goes out together. */
    flush(ctx): void {
      ctx.state.isSoon = false
      send(ctx)
    },
    answers(
      ctx,
      life: number,
      leader: Ref<Entry> | undefined,
      all: readonly Told[],
      isRelayed = false,
      ballot?: Ballot,
      writeCost?: number,
      readCost?: number,
    ): void {
      const { state } = ctx
      const from = ctx.sender?.id
      const isItself = from === idOf(leader)
      const isAsked = from === idOf(state.leader)
      // it is another one than has been asked, or knows nothing of that any more
      const isOffered = all.length === 0 && leader !== undefined && isBetter(ctx, leader, isItself, isRelayed, ballot)
      if (isAsked ? state.life !== 0 && state.life !== life : isOffered) follow(ctx, leader, isRelayed && isItself)
      if (from === idOf(state.leader)) {
        state.life = life
        if (!isRelayed) state.isCutOff = false
      }
      if (all.length === 0 && idOf(leader) === idOf(state.leader)) state.ballot = ballot
      if (all.length === 0) return
      if (isAsked) {
        state.heardAt = clock(ctx)
        state.window.fit(writeCost, readCost)
      }
      let isLost = false
      for (const told of all) isLost = take(ctx, told) || isLost
      if (isLost && isAsked) turnedAway(ctx, ctx.sender as unknown as Ref<Entry>, leader)
      else if (state.isHeld) soon(ctx)
    },
    settled(ctx, all: readonly (readonly [number, Sealed])[]): void {
      const { late, heard } = ctx.state
      if (ctx.sender?.id === (ctx.state.leader as AnyRef | undefined)?.id) ctx.state.heardAt = clock(ctx)
      for (const [number, answer] of all) {
        const waiting = late.get(number)
        late.delete(number)
        heard.push(number)
        if (waiting !== undefined) give(ctx, waiting, answer)
      }
    },
    /** In a steady beat while anything waits. */
    look(ctx): void {
      const { state } = ctx
      state.isLooking = false
      expire(ctx)
      if (state.heard.length > 0) {
        enqueue(ctx, seal(ctx, ['heard', state.heard.splice(0)] satisfies Command), undefined, TELLS)
      }
      const now = clock(ctx)
      review(ctx, now)
      if (state.flood.isOn) beat(ctx) // also when nothing waits, until it is seen to be over
      if (isIdle(state)) return
      const silence = now - state.heardAt
      turnStale(state, now)
      seekMissing(ctx, now)
      if (state.leader !== undefined && silence > (state.size === 1 ? SOLE_SILENCE_MS : SILENCE)) {
        state.isCutOff = true
        follow(ctx, undefined)
      } else if (state.isRelayed && now - state.inquiredAt > RETURN) inquire(ctx, now)
      else if (silence > HUSH && state.pending.size + state.reading.size > 0) {
        // less and less often: it is remembered there, and they may be silent as they have much to do
        if (now - state.inquiredAt > silence / 2) inquire(ctx, now)
      } else if (silence > SILENCE / 2 && state.late.size > 0) state.leader?.tell.waits([...state.late.keys()])
      soon(ctx) // some may have been refused, as too many waited there
      beat(ctx)
    },
    sought(ctx, found: readonly RunningReplica[]): void {
      const { state } = ctx
      state.isSeeking = false
      const fresh = meet(ctx, found)
      if (found.length === 0) return
      state.readonly = new Set(found[0]!.readonly)
      if (hasStale(state)) soon(ctx)
      if (state.leader !== undefined) {
        for (const replica of fresh) replica.tell.leads()
        return
      }
      const now = clock(ctx)
      // where it is cut off, any of them would name the one that has not answered
      const untried = state.isCutOff ? [] : found.filter(({ ref }) => !isRuledOut(ctx, ref))
      if (untried.length > 0) follow(ctx, untried[Math.floor(ctx.random() * untried.length)]!.ref)
      else if (fresh.length > 0 || now - state.inquiredAt > SILENCE) inquire(ctx, now) // a new one remembers nobody who has asked
    },
    ended(ctx, id: string, _how: Ended): void {
      ruleOut(ctx, id)
      if (idOf(ctx.state.leader) === id) follow(ctx, undefined)
    },
  },
  // what comes back has a queue of its own: behind calls it would wait, and be dropped where these are too many
  options: { answers: { interleave: true }, settled: { interleave: true } },
  supervision: { onFault: 'resume' },
})
routesOwnKeys(gateway.name)

// whoever has asked is told again, or has ended
expendable('way to replicas', ['answers', 'settled'])

// and those that go by the host of a key
for (const name of ['way to replicas', 'replicated']) remembersCalls(name)

/** Goes on to who looks after the group, whom any of its replicas knows. */
function manage(ctx: GatewayContext, method: string, args: readonly unknown[]): Later<unknown> {
  const reply = ctx.later<unknown>()
  const end = clock(ctx) + patience(ctx)
  const { group } = ctx.state
  const go = async (): Promise<unknown> => {
    for (const { ref } of await replicasOf(ctx, group)) {
      const supervisor = await (ref as unknown as Ref<Supervised>).ask.warden().catch(() => undefined)
      if (supervisor !== undefined) return await supervisor.with({ deadline: end - clock(ctx) }).ask[method]!(...args)
    }
    throw new GroupRefused(`${group}: none of its replicas can be reached`)
  }
  go().then(
    value => reply.resolve(value),
    (error: Error) => reply.reject(error),
  )
  return reply
}

// ── the queue ───────────────────────────────────────────────────────────────────────────────────────────────────
function beat(ctx: GatewayContext): void {
  if (ctx.state.isLooking) return
  ctx.state.isLooking = true
  ctx.after(LOOK, 'look')
}
function enqueue(
  ctx: GatewayContext,
  command: Sealed,
  reply: Later<unknown> | undefined,
  ms: number,
  key?: CallKey,
): void {
  const { state } = ctx
  const since = clock(ctx)
  state.pending.set(state.next++, { reply, since, until: since + ms, command, isSent: false, key })
}

// ── out ─────────────────────────────────────────────────────────────────────────────────────────────────────────

function send(ctx: GatewayContext): void {
  const { state } = ctx
  const { leader, pending, reading, contacts } = state
  for (const [number, read] of reading) {
    if (!read.isStale || read.isSent || contacts.length === 0) continue
    read.isSent = true
    contacts[read.tries % contacts.length]!.tell.read(number, read.query, true)
  }
  if (leader === undefined) return seek(ctx)
  if (pending.size > 0 && state.session === 0) {
    if (state.isOpening) return
    state.isOpening = true
    return leader.tell.open(0)
  }
  const held = submit(ctx, leader)
  const hasMoreReads = query(ctx, leader, held)
  state.isHeld = held < Infinity || hasMoreReads
}
/** Reads go behind the calls that came before them. Gives whether some have no room in their window. */
function query({ state }: GatewayContext, leader: Ref<Entry>, held: number): boolean {
  let room = state.window.reads
  for (const [number, read] of state.reading) {
    if (read.next > held) return false
    if (!read.isStale && room-- === 0) return true
    if (read.isSent) continue
    read.isSent = true
    leader.tell.read(number, read.query, read.isStale)
  }
  return false
}
/**
 * In runs: between two calls that wait others may have been answered. Gives the first number that is held back, or
 * Infinity.
 */
function submit(ctx: GatewayContext, leader: Ref<Entry>): number {
  const { session, pending, next, window } = ctx.state
  const answered = pending.keys().next().value ?? next
  let first = 0
  let run: (Sealed | undefined)[] = []
  let keys: KeyOf[] | undefined
  const end = (): void => {
    if (keys !== undefined) leader.tell.submit(session, answered, first, run, keys)
    else if (run.length > 0) leader.tell.submit(session, answered, first, run)
    run = []
    keys = undefined
  }
  let held = Infinity
  let room = window.writes
  for (const [number, call] of pending) {
    if (room-- === 0) {
      held = number
      break
    }
    if (call.isSent || number !== first + run.length) end()
    if (call.isSent) continue
    if (run.length === 0) first = number
    call.isSent = true
    call.open = (call.open ?? 0) + 1
    run.push(call.command)
    if (call.key === undefined) continue
    const { key, age, digest } = call.key
    keys ??= []
    keys.push([number, key, age && age + clock(ctx) - call.since, digest])
  }
  end()
  return held
}

/** Whether a stale read waits for a replica to be known. */
function hasStale({ reading }: Calls): boolean {
  return reading.values().some(({ isStale, isSent }) => isStale && !isSent)
}
/** Stale reads that have waited long enough go to the next replica: the one that was asked may be out of reach. */
function turnStale({ reading }: Calls, now: number): void {
  for (const read of reading.values()) {
    if (!read.isStale || now - read.since <= HUSH * (read.tries + 1)) continue
    read.tries++
    read.isSent = false
  }
}
// ── in ──────────────────────────────────────────────────────────────────────────────────────────────────────────

/** What says that the call has not been applied, as it was sent that time. */
const IN_VAIN = new Set<Outcome<Sealed>['kind']>(['not-leader', 'full', 'early', 'expired'])

/** Gives whether this replica does not lead, or not any more. */
export function take(ctx: GatewayContext, [what, number, outcome, session]: Told): boolean {
  const { state } = ctx
  // numbers begin anew with each session
  const call = what === 'call' && session === state.session ? state.pending.get(number) : undefined
  if (call !== undefined && IN_VAIN.has(outcome.kind)) call.open!--
  if (outcome.kind === 'not-leader' || outcome.kind === 'unknown') return true
  if (what === 'read') return takeRead(ctx, number, outcome)
  if (what === 'open') {
    state.isOpening = false
    // one that was asked for again, as the first was long in coming, is left alone: numbers go on in the first
    if (outcome.kind === 'opened' && state.session === 0) state.session = outcome.session
    soon(ctx)
    return false
  }
  if (call === undefined) return false
  switch (outcome.kind) {
    case 'early':
      for (const [later, one] of state.pending) if (later >= outcome.next) one.isSent = false
      soon(ctx)
      return false
    case 'full':
      call.isSent = false // the next look sends it again
      return false
    case 'expired':
      renew(ctx, number, call.open === 0)
      return false
    case 'done':
      state.writeSpeed.answered()
      state.window.answered(state.heardAt - call.since)
      give(ctx, call, outcome.reply)
      call.arrived?.resolve()
      state.isStallLogged = false
      break
    default:
      if (call.key === undefined) fail(ctx, call)
      else doubt(state, call)
  }
  state.pending.delete(number)
  return false
}
function takeRead(ctx: GatewayContext, number: number, outcome: Outcome<Sealed>): boolean {
  const { reading } = ctx.state
  const read = reading.get(number)
  if (read === undefined) return false
  if (outcome.kind !== 'read' || (read.isProbe && !takeProbe(ctx, unseal(ctx, outcome.reply) as Answer))) {
    read.isSent = false
    return false
  }
  reading.delete(number)
  if (read.isProbe) {
    soon(ctx)
    return false
  }
  ctx.state.readSpeed.answered()
  if (!read.isStale) ctx.state.window.answered(ctx.state.heardAt - read.since)
  give(ctx, read, outcome.reply, read.isStale ? outcome.age : undefined)
  return false
}
/** `age`: of a reader who wants to know it. */
function give(ctx: GatewayContext, waiting: Waiting & Partial<Pending>, sealed: Sealed, age?: number): void {
  const answer = unseal(ctx, sealed) as Answer
  ctx.state.flood.answered++
  if (waiting.key?.isTell === true && !('error' in answer)) waiting.reply?.resolve(undefined)
  else if ('late' in answer) {
    ctx.state.late.set(answer.late, waiting)
    ctx.state.leader?.tell.waits([answer.late])
  } else if ('error' in answer) {
    if (waiting.reply === undefined) reportRejected(ctx, waiting, answer.error)
    else waiting.reply.reject(answer.error)
  } else waiting.reply?.resolve(age === undefined ? answer.value : { value: answer.value, age })
}

/**
 * The group has forgotten the session: what it has not applied gets numbers of a new one. `isSure`: it has not applied
 * this number, and so none behind it, as they are applied in order.
 */
function renew(ctx: GatewayContext, from: number, isSure: boolean): void {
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
  for (const read of state.reading.values()) read.next = state.next
  soon(ctx)
}
/** It has come again, and whether it ran the first time is not known. */
function doubt({ group }: Calls, { reply }: Waiting): void {
  const message = `${group}: this call is a repeat, and it is not known whether the first one ran`
  reply?.reject(new Refusal('in-doubt', undefined, { message, ran: 'unknown' }))
}
const NO_LEADER = 'none can win an election; if most of their disks are gone for good, see docs/recovery.md'
function fail(ctx: GatewayContext, call: Waiting & Partial<Pending>): void {
  const { reply, since, until, open, arrived } = call
  const { group, contacts, isCutOff } = ctx.state
  const seen =
    contacts.length === 0
      ? 'none is known here'
      : `${contacts.length} of them run, and ${isCutOff ? 'none that leads can be reached' : NO_LEADER}`
  arrived?.resolve()
  if (reply === undefined && call.command === undefined) return
  const error = new NoQuorum({ group, waited: until - since, seen }, open === undefined ? 'no' : 'unknown')
  if (reply === undefined) reportGivenUp(ctx, call, error)
  else reply.reject(error)
}
function logStall({ state, log }: GatewayContext): void {
  if (state.isStallLogged) return
  state.isStallLogged = true
  log.warn(`${state.group}: it has no majority, or no state yet; tells of other replicated actors wait until it has`)
}
/** Says why shortly before whoever asks would give up without knowing. */
function expire(ctx: GatewayContext): void {
  const { state } = ctx
  const { pending, reading, late } = state
  const due = clock(ctx) + AHEAD
  for (const [number, { until }] of late) if (until + AHEAD < due) late.delete(number)
  for (const [number, call] of pending) {
    if (call.isNumbered === true && call.since + TELLS < due) logStall(ctx)
    if (call.until > due || call.command === undefined) continue
    fail(ctx, call)
    state.refused++
    pending.set(number, {
      ...call,
      reply: undefined,
      arrived: undefined,
      key: undefined,
      command: undefined,
      isSent: false,
    })
  }
  for (const [number, read] of reading) {
    if (read.isProbe && read.since + TELLS < due) logStall(ctx)
    if (read.until > due) continue
    fail(ctx, read)
    state.refused++
    reading.delete(number)
  }
}

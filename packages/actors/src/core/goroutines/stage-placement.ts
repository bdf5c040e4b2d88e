// Places a stage: a goroutine that a channel without a capacity connects to running ones, its partners. Between threads, each
// value takes a round trip, which only pays beside long work. So on two cores, a stage waits for its partners' first value.
//
// Invariants:
// - A stage shares its partner's thread, unless that thread has been measured to compute for a value.
// - A further worker, which has the definition and the channel of a running goroutine, is no stage.
import type { Chan } from '../channels/channel.ts'
import { End, directionFlagsOf } from '../channels/ends.ts'
import { BOTH_SIDES, CAN_RECEIVE } from '../channels/way.ts'
import type { Waiter } from '../channels/waiter.ts'
import { DeferredStart, IDLE_SAMPLES, MAX_SAMPLES, SAMPLE_INTERVAL_MS, type Started } from './spare-thread.ts'
import type { GoroutineThread } from './thread.ts'

/** The main thread, one worker and one extra for goroutines. With more threads, pipeline stages are spread anyway. */
const MAX_THREADS_TO_COLOCATE_STAGES = 3
/** A pipeline stage gets its own thread if its neighbor is sampled busy this often. Fewer could be a cold start. */
const MIN_BUSY_SAMPLES_FOR_OWN_THREAD = 20
/** If a pipeline's first value takes longer than this, the time is put down to set-up, not to work for each value. */
const MAX_FIRST_VALUE_MEASURING_MS = 250
/** The most pipeline stages that may wait for a thread to be chosen. Limited, as each waits for the one before it. */
const MAX_STAGES_AWAITING_PLACEMENT = 64
/** The search for channels looks at this many values of a goroutine's arguments, the outermost first. */
const MAX_SEARCHED_VALUES = 256

/** A running goroutine with an unbuffered channel. `index` is that channel's position among its unbuffered ones. */
interface ChannelUser {
  readonly protocol: number
  readonly index: number
  readonly sides: number
  readonly started: Started
  /** All channels among the goroutine's arguments. */
  readonly channels: readonly Chan[]
}
/** Starts a goroutine. With `chooseThread`, the start is deferred, and that function is called when it is placed. */
type Start = (chooseThread?: () => number | undefined) => Started

export class StagePlacement {
  readonly #core: GoroutineThread
  readonly #users = new WeakMap<Chan, Set<ChannelUser>>()
  readonly deferred: Set<DeferredStart> = new Set()

  constructor(core: GoroutineThread) {
    this.#core = core
  }

  /** Starts a goroutine by calling `start`, and notes its channels. */
  start(protocol: number, args: readonly unknown[], start: Start): Started {
    if (this.#core.platform.threads > MAX_THREADS_TO_COLOCATE_STAGES) return start()
    const sides = channelsIn(args)
    const channels = [...sides.keys()]
    const links = channels.filter(({ capacity }) => capacity === 0)
    const users = links.map(chan => this.#users.get(chan) ?? this.#users.set(chan, new Set()).get(chan)!)
    const isWorker = users.some((all, at) => all.values().some(user => user.protocol === protocol && user.index === at))
    const partners = (isWorker ? [] : users).flatMap((all, at) =>
      [...all].filter(user => (user.sides | sides.get(links[at]!)!) === BOTH_SIDES),
    )
    const started = partners.length === 0 ? start() : this.#defer(partners, links, start)
    for (const [index, all] of users.entries()) {
      const user = { protocol, index, sides: sides.get(links[index]!)!, started, channels }
      const remove = (): boolean => all.delete(user)
      all.add(user)
      started.outcome.then(remove, remove)
    }
    return started
  }

  #defer(partners: readonly ChannelUser[], links: readonly Chan[], start: Start): Started {
    const { platform } = this.#core
    const { spare } = this.#core.goroutines.spread
    let isApart = false
    // Picks the thread `home` by rating all others as busier, as only a choice by load can pick the spare thread.
    const beside = (home: number): number => platform.chooseThread(undefined, thread => Number(thread !== home))
    const stage = start(() => (isApart ? undefined : beside(partners[0]!.started.address.home))) as DeferredStart
    if (this.deferred.size >= MAX_STAGES_AWAITING_PLACEMENT || !spare.mayWait) return stage.place()
    this.deferred.add(stage)
    void this.#computes(stage, partners, links).then(computes => {
      this.deferred.delete(stage)
      isApart = computes && !stage.isPlaced
      if (isApart) platform.spareThread!.start()
      else spare.pauseFor(IDLE_SAMPLES)
      stage.place()
    })
    return stage
  }
  /** True if a goroutine connected to the new stage computes long enough per value that separate threads pay off. */
  async #computes(stage: DeferredStart, partners: readonly ChannelUser[], links: readonly Chan[]): Promise<boolean> {
    const { platform } = this.#core
    const isRemote = (waiter: Waiter | undefined): boolean => waiter !== undefined && waiter.thread !== platform.thread
    let [busySamples, idleSamples, busySince, hasInput] = [0, 0, 0, false]
    for (let samples = 0; samples < MAX_SAMPLES && idleSamples < IDLE_SAMPLES;) {
      await new Promise<void>(resolve => this.#core.later(SAMPLE_INTERVAL_MS, resolve))
      if (stage.isPlaced || !this.#core.goroutines.spread.spare.mayWait) break
      if (partners.some(({ started }) => started instanceof DeferredStart && !started.isPlaced)) continue
      const thread = partners[0]!.started.address.home
      const activity = platform.spareThread!.activityOf(thread)
      if (activity !== 'starting') samples++
      // Skip this sample until the connected goroutine has started, which shows in its thread being known to a channel.
      if (partners[0]!.channels.every(({ home }) => home?.peers?.has(thread) === false)) continue
      // Restart the count at the connected goroutines' first input, as their work before it was only set-up.
      if (!hasInput && partners.some(({ channels }) => channels.some(hasCarriedValue)))
        [hasInput, busySamples] = [true, 0]
      // A busy thread may be running other goroutines, so check if the connected one is only waiting for the new stage.
      const unused = links.filter(chan => !hasCarriedValue(chan)).map(({ home }) => home!)
      const hasOutput = unused.some(({ senders }) => isRemote(senders.first))
      const awaitsInput =
        !hasInput && unused.some(({ receivers: { first } }) => isRemote(first) && !mayGoOn(first!, partners))
      idleSamples = activity === 'idle' || hasOutput || awaitsInput ? idleSamples + 1 : 0
      if (idleSamples === 0 && activity === 'busy' && busySamples++ === 0) busySince = platform.now()
      const isValueWork = hasInput || (hasOutput && platform.now() - busySince <= MAX_FIRST_VALUE_MEASURING_MS)
      if (busySamples >= MIN_BUSY_SAMPLES_FOR_OWN_THREAD && isValueWork) return true
    }
    return false
  }
}

/** A select also waits at a channel that it only tries. It goes on as soon as its thread runs, if another case is ready. */
function mayGoOn({ claimAt }: Waiter, partners: readonly ChannelUser[]): boolean {
  const isReady = ({ home }: Chan): boolean => home !== undefined && (home.readiness & CAN_RECEIVE) !== 0
  return claimAt >= 0 && partners.some(({ channels }) => channels.some(isReady))
}

/** True if a value has been received from the channel. Assumed if another thread owns it: only use moves it there. */
function hasCarriedValue({ home, port }: Chan): boolean {
  if (port !== undefined || home === undefined) return port?.ring.received !== 0
  const users = [home, ...(home.peers?.all ?? [])]
  return users.some(({ sent }) => sent) && users.some(({ received }) => received)
}

/** Finds the channels in the arguments, also in arrays and plain objects, with send/receive flags. Calls no getter. */
export function channelsIn(args: readonly unknown[]): Map<Chan, number> {
  const channels = new Map<Chan, number>()
  const values = [...args]
  for (const value of values) {
    if (value instanceof End)
      channels.set(End.chanOf(value), (channels.get(End.chanOf(value)) ?? 0) | directionFlagsOf(value))
    for (const key of keysOf(value)) {
      if (values.length >= MAX_SEARCHED_VALUES) break
      values.push(Object.getOwnPropertyDescriptor(value, key)?.value)
    }
  }
  return channels
}
function keysOf(value: unknown): Iterable<PropertyKey> {
  if (Array.isArray(value)) return value.keys()
  const isPlain = typeof value === 'object' && value !== null && Object.getPrototypeOf(value) === Object.prototype
  return isPlain ? Object.keys(value) : []
}

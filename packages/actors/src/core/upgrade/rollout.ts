// Implements `system.upgrade(module)` on the main thread. For each worker thread in turn, a new thread starts, loads
// the new module and replaces the old thread, which is then evacuated (evacuation.ts). The main thread cannot be
// replaced, so its actors are upgraded last, in place.
//
// Invariants:
// - Only one upgrade runs at a time. Every actor stays alive, with either the old or the new code.
// - Each logical thread records its code, so the replacement of a lost thread starts with that code.
// - A failure stops the rollout where it is. The next upgrade continues from there.
import { checkOptions } from '../../client/check-options.ts'
import { type BehaviorValue, source } from '../behaviors/definition.ts'
import { InvalidCall, describeValue, MailboxFull, SystemClosed, UpgradeFailed, messageOf } from '../errors.ts'
import { checkTimeout } from '../option-checks.ts'
import { evacuate, type Evacuated, type EvacuationLimits } from './evacuation.ts'
import type { ProtocolData } from '../behaviors/protocol.ts'
import { protocolText } from '../behaviors/protocol-text.ts'
import type { Upgrade } from '../behaviors/registry.ts'
import { layersIn, traitsOf } from '../behaviors/traits.ts'
import type { UpgradeThread } from './thread.ts'
import { type Cut, listOf } from '../supervision/cuts.ts'
import { workLimitOf } from '../supervision/settling.ts'
/** The system compares this class with its own, to detect a second instance of this package. */
export { InvalidCall }

const DEFAULT_DEADLINE_MS = 60_000
const DEFAULT_GOROUTINE_GRACE_MS = 5_000
/** How long a replaced thread may take to end and free its place, and how often that is checked. */
const ROOM_TIMEOUT_MS = 5_000
const ROOM_POLL_MS = 20

/**
 * The logical worker threads. Users address a logical thread by a stable number, while its real thread may be replaced.
 */
export interface LogicalThreads {
  readonly lines: readonly number[]
  /** Starts a new thread for a logical thread. Resolves with its id once it runs, or rejects if it cannot start. */
  start(logicalThread: number, upgrades: readonly Upgrade[]): Promise<number>
  /**
   * Makes `thread` the real thread behind a stable thread number (`logicalThread`). Resolves with the earlier threads
   * of that number, whose actors must be moved off.
   */
  adopt(logicalThread: number, thread: number): Promise<readonly number[]>
  /** Terminates a started thread that is not needed after all. */
  drop(thread: number): void
  /** The replaced threads that still run, the oldest first. */
  readonly retiring: readonly number[]
  /** False while threads that have ended still hold all free slots of the shared memory. */
  readonly hasFreeSlot: boolean
}

/** The options of `system.upgrade`. */
export interface UpgradeOptions {
  /** How long the actors of each thread may take to leave it, in ms. Their work gets half. @default 60,000 */
  deadline?: number
  /** How long goroutines may continue after their signals were aborted, in ms. @default 5,000 */
  goroutines?: number
}
/** The result of `system.upgrade`. */
export interface Upgraded {
  /** The behaviors that have new code, with their old and new version. */
  readonly behaviors: readonly { readonly name: string; readonly from: number | undefined; readonly to: number }[]
  /** How many actors the upgrade has moved. One that you move meanwhile may count twice, or not at all. */
  readonly actors: number
  /** The work that did not end in time, each as `{ actor, work }`. Absent if there is none. */
  readonly cut?: readonly Cut[]
}

/** Runs the upgrades of a system, one at a time. */
export class Rollout {
  readonly #core: UpgradeThread
  readonly #logicalThreads: LogicalThreads
  #last: Promise<unknown> = Promise.resolve()

  constructor(core: UpgradeThread, logicalThreads: LogicalThreads) {
    this.#core = core
    this.#logicalThreads = logicalThreads
  }

  upgrade(module: unknown, options: unknown = {}): Promise<Upgraded> {
    const url = urlOf(module)
    const limits = checkedOptions(options)
    const done = this.#last.then(() => rollOut(this.#core, url, this.#logicalThreads, limits))
    this.#last = done.catch(() => {})
    return done
  }
}

function urlOf(module: unknown): string {
  const url = module instanceof URL ? module.href : module
  if (typeof url === 'string' && URL.canParse(url)) return url
  throw new InvalidCall(
    `upgrade: ${describeValue(module)} is not the URL of a module; pass new URL('./counter-2.ts', import.meta.url)`,
  )
}
function checkedOptions(options: unknown): Required<UpgradeOptions> {
  checkOptions('upgrade', options as object, ['deadline', 'goroutines'] satisfies (keyof UpgradeOptions)[])
  const { deadline = DEFAULT_DEADLINE_MS, goroutines = DEFAULT_GOROUTINE_GRACE_MS } = options as UpgradeOptions
  checkTimeout('upgrade', 'deadline', deadline)
  checkTimeout('upgrade', 'goroutines', goroutines)
  return { deadline, goroutines }
}

async function rollOut(
  core: UpgradeThread,
  url: string,
  logicalThreads: LogicalThreads,
  options: Required<UpgradeOptions>,
): Promise<Upgraded> {
  if (core.phase.isStoppingAll) throw new SystemClosed('upgrade: the system is closed')
  const behaviors = await core.platform.module!(url)
  if (behaviors.length === 0) throw new InvalidCall(`upgrade: ${url} defines no behavior at module level`)
  for (const behavior of behaviors) core.upgrades.offered.add(behavior[source].url)
  const upgraded = behaviors.map(behavior => ({
    name: behavior.name,
    from: previousVersion(core, behavior),
    to: behavior.version,
  }))
  const upgrades = behaviors.map(({ name, version, [source]: from }): Upgrade => ({ name, version, source: from }))
  const limits = (): EvacuationLimits => ({
    until: core.platform.now() + options.deadline,
    workMs: workLimitOf(options.deadline),
    graceMs: options.goroutines,
    names: behaviors.map(({ name }) => name),
    isForced: false,
  })
  const results: Evacuated[] = []
  for (const logicalThread of logicalThreads.lines) {
    results.push(...(await attributeFailureTo(logicalThread, () => makeRoom(core, logicalThreads, limits))))
    const replace = (): Promise<Evacuated[]> => replaceThread(core, logicalThread, logicalThreads, upgrades, limits)
    results.push(...(await attributeFailureTo(logicalThread, replace)))
  }
  await core.upgrades.begin(upgrades)
  results.push(await attributeFailureTo(0, () => evacuate(core, limits())))
  const actors = results.reduce((sum, [moved]) => sum + moved, 0)
  return { behaviors: upgraded, actors, ...listOf(results.flatMap(([, cuts]) => cuts)) }
}

/** Waits until another thread can start. If no replaced thread ends by itself, the work of the oldest is cut. */
async function makeRoom(
  core: UpgradeThread,
  threads: LogicalThreads,
  limits: () => EvacuationLimits,
): Promise<Evacuated[]> {
  // The shared memory has two slots more than that: for the new thread, and for the replacement of a lost one.
  const hasRoom = (): boolean => threads.retiring.length <= threads.lines.length && threads.hasFreeSlot
  const awaitRoom = async (ms: number): Promise<void> => {
    const until = core.platform.now() + ms
    while (!hasRoom() && core.platform.now() < until && !core.phase.isStoppingAll) await core.sleep(ROOM_POLL_MS)
  }
  await awaitRoom(Math.min(ROOM_TIMEOUT_MS, limits().workMs))
  const [oldest] = threads.retiring
  if (hasRoom() || oldest === undefined) return []
  const evacuated = await evacuateThread(core, oldest, { ...limits(), isForced: true })
  await awaitRoom(ROOM_TIMEOUT_MS)
  return [evacuated]
}

/**
 * Starts a thread with the new code for a stable thread number, and moves the actors off its earlier threads.
 */
async function replaceThread(
  core: UpgradeThread,
  logicalThread: number,
  logicalThreads: LogicalThreads,
  upgrades: readonly Upgrade[],
  limits: () => EvacuationLimits,
): Promise<Evacuated[]> {
  const thread = await logicalThreads.start(logicalThread, upgrades)
  try {
    await core.calls.ask(thread, 'upgraded', undefined)
  } catch (error) {
    logicalThreads.drop(thread)
    throw error
  }
  const old = await logicalThreads.adopt(logicalThread, thread)
  return await Promise.all(old.map(one => evacuateThread(core, one, limits())))
}
async function evacuateThread(core: UpgradeThread, thread: number, limits: EvacuationLimits): Promise<Evacuated> {
  const ask = (isOrdered: boolean): Promise<unknown> => core.calls.ask(thread, 'evacuate', [limits], isOrdered)
  try {
    // The call stays behind earlier spawns if there is room, or a thread that looks empty would end before they arrive.
    return (await ask(true).catch((error: Error) =>
      error instanceof MailboxFull ? ask(false) : Promise.reject(error),
    )) as Evacuated
  } catch (error) {
    // The thread is lost, so its replacement revives its actors with the new code.
    if (core.peers.hasLost(thread) && !core.phase.isStoppingAll) return [0, []]
    throw error
  }
}

async function attributeFailureTo<T>(thread: number, run: () => Promise<T>): Promise<T> {
  try {
    return await run()
  } catch (error) {
    if (error instanceof SystemClosed) throw error
    const text = `upgrade: stopped at thread ${thread}: ${messageOf(error)}`
    throw new UpgradeFailed(text, { cause: error })
  }
}

/** Returns the behavior's highest earlier version, if any. Throws InvalidCall if the new version cannot follow it. */
function previousVersion(
  { platform: { protocols }, behaviors }: UpgradeThread,
  behavior: BehaviorValue,
): number | undefined {
  const { name, version } = behavior
  const text = protocolText(behavior)
  let highest: number | undefined
  for (let number = 0; number < protocols.length; number++) {
    const known = protocols.text(number)
    const data = JSON.parse(known) as ProtocolData
    // A behavior may have run only inside wrappers, as in `persistent(cart)`, which have its version.
    const isAround = data.name !== name && layersIn(data.name).at(-1)!.name === name
    if (isAround && data.version < version && data.version > (highest ?? 0)) highest = data.version
    if (data.name !== name || known === text) continue
    if (traitsOf(behaviors.protocol(number))?.internal && !traitsOf(name)?.internal)
      throw new InvalidCall(`upgrade: it would also replace a host's behavior named '${name}'; give yours another name`)
    if (data.version > version) {
      throw new InvalidCall(
        `upgrade: '${name}' is version ${version} in the new module, but version ${data.version} has run already: give it a higher version`,
      )
    }
    if (data.version === version) {
      throw new InvalidCall(
        `upgrade: '${name}' has other handlers in the new module than before, and the same version ${version}: give it a higher one`,
      )
    }
    highest = Math.max(highest ?? 0, data.version)
  }
  return highest
}

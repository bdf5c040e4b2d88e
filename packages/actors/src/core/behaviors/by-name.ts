// Resolves the behaviors that other nodes refer to by name. A peer can never make this process load a module by URL.
//
// Invariants:
// - A name is looked up among the definitions that the main thread has imported.
// - A name that both the program and a host define means the program's behavior, unless the host asks for its own.
// - A behavior with an incompatible protocol (name, version, handler names) is refused.
// - The options of a wrapped behavior are used as received.
// - Worker threads keep a copy of the main thread's index, for use while the main thread is stalled.
import { allDefined, allSources, definitionCount, type NamedSource, source, type Source } from './definition.ts'
import { BehaviorUnavailable, InvalidCall } from '../errors.ts'
import { withoutQuery } from './evaluations.ts'
import type { Protocol } from './protocol.ts'
import { parseProtocol, protocolText } from './protocol-text.ts'
import type { BehaviorThread } from './thread.ts'
import { isInternalAt } from './traits.ts'

/**
 * A behavior as it is described to another node: its name and wrappers without module URLs, and its protocol (version
 * and handler names) as JSON.
 */
export type RemoteBehavior = readonly [source: NamedSource, protocol: string]

/** True if a behavior's description came from another node. */
export function isRemoteBehavior(from: unknown): from is RemoteBehavior {
  return Array.isArray(from)
}

/** Describes a behavior for another node. */
export function toRemoteBehavior(from: Source, protocol: Protocol): RemoteBehavior {
  return [namesOf(from), protocol.core.platform.protocols.text(protocol.number)]
}
/** Strips the module URLs, which differ between nodes, from the description of where a behavior is defined. */
export function namesOf(from: Source): NamedSource {
  const { name } = from
  return 'inner' in from ? { name, options: from.options, inner: namesOf(from.inner) } : { name }
}
/** Returns `local`, a source of the same behavior on this node, with the options that each layer has in `from`. */
export function withOptionsOf(from: NamedSource, local: Source): Source {
  if (!('inner' in from && 'inner' in local)) return local
  return { url: local.url, name: local.name, options: from.options, inner: withOptionsOf(from.inner, local.inner) }
}

/**
 * Returns the Protocol (a behavior's name, version and handler names) for its JSON text from another node. Throws
 * InvalidCall if the text is malformed.
 */
export function protocolOf(core: BehaviorThread, text: string): Protocol {
  if (parseProtocol(text) === undefined)
    throw new InvalidCall('another node has sent an invalid description of a behavior')
  return core.behaviors.protocol(core.platform.protocols.intern(text))
}

/** Finds the local module of a behavior that another node has named. Rejects with BehaviorUnavailable. */
export async function findLocalSource(core: BehaviorThread, from: NamedSource, protocol?: Protocol): Promise<Source> {
  if (core.platform.thread === 0) return findSourceOnMain(core, from, protocol?.number)
  const asked = core.calls.ask(0, 'sourceOf', [from, protocol?.number]) as Promise<Source>
  return await core.stalls.unlessMainStalls(asked, () => core.sources.find(from))
}
/** Like `findLocalSource`, for an actor that another node wants to spawn here or move here. */
export async function findSourceToHost(core: BehaviorThread, from: NamedSource, protocol?: Protocol): Promise<Source> {
  if (core.platform.node?.hosts !== false) return await findLocalSource(core, from, protocol)
  throw new BehaviorUnavailable(`${core.threadIds.self}: this node has hosts: false, so it takes no '${from.name}'`)
}
/** Finds the module of a named behavior. Runs on the main thread, which has loaded the program. */
export function findSourceOnMain(core: BehaviorThread, from: NamedSource, protocol?: number): Source {
  // The protocol tells a host's behavior from a user's of the same name.
  const text = protocol === undefined ? undefined : core.platform.protocols.text(protocol)
  const exact = allDefined().filter(one => one.name === from.name && protocolText(one) === text)
  if (exact.length === 1 && core.upgrades.urlOf(from.name) === undefined) return exact[0]![source]
  return resolve(core, from, sourceIndex())
}
function resolve(core: BehaviorThread, from: NamedSource, index: SourceIndex): Source {
  const inner = 'inner' in from ? resolve(core, from.inner, index) : undefined
  const url =
    core.upgrades.urlOf(from.name) ??
    urlIn(
      index.filter(({ url }) => !core.upgrades.offered.has(url)),
      from,
    ) ??
    urlIn(index, from)
  if (url === undefined) {
    const what = inner === undefined ? 'behavior or goroutine' : 'wrapper'
    const text = `this node has no ${what} named '${from.name}': import the module that defines it in the program of this node`
    throw new BehaviorUnavailable(core.threadIds.self === '' ? text : `${core.threadIds.self}: ${text}`)
  }
  if (inner === undefined) return { url, name: from.name }
  return { url, name: from.name, options: (from as { options: readonly unknown[] }).options, inner }
}

/** Returns the URL of the module that defines the outermost layer. Throws InvalidCall if that is ambiguous. */
function urlIn(index: SourceIndex, from: NamedSource): string | undefined {
  const all = index.filter(
    ({ kind, name }) => name === from.name && kind === ('inner' in from ? 'wrapper' : 'behavior'),
  )
  // Hosts and programs both put wrappers around users' behaviors, so only a behavior can be told from its namesake.
  const meant = 'inner' in from ? [] : all.filter(({ isInternal }) => isInternal === (from.isInternal === true))
  const urls = (meant.length > 0 ? meant : all).map(({ url }) => url)
  if (new Set(urls.map(withoutQuery)).size <= 1) return urls.at(-1)
  throw new InvalidCall(`several modules define '${from.name}': ${urls.join(', ')}; give each a name of its own`)
}

const sourceIndex = (): SourceIndex =>
  allSources().map(([kind, name, url]) => ({ kind, name, url, isInternal: isInternalAt(url, name) }))
export type SourceIndex = readonly { kind: 'behavior' | 'wrapper'; name: string; url: string; isInternal: boolean }[]

/**
 * If the main thread is stalled and a worker's copy of its index lacks a behavior, the lookup waits this long before it
 * fails. The main thread may have imported the behavior since, and may still answer.
 */
const UNKNOWN_SOURCE_WAIT_MS = 2_000

/** Gives worker threads a copy of the main thread's index of behaviors, for lookups while that thread is stalled. */
export class Sources {
  readonly #core: BehaviorThread
  #index: SourceIndex = []
  /** On the main thread: for each worker thread, how many definitions there were when it was last sent the index. */
  readonly #sent = new Map<number, number>()

  constructor(core: BehaviorThread) {
    this.#core = core
  }

  /**
   * On the main thread: sends the index of which module defines which behavior to each worker whose copy is out of
   * date.
   */
  share(): void {
    const core = this.#core
    if (core.platform.thread !== 0 || core.platform.threads === 1) return
    const count = definitionCount()
    for (const thread of core.others()) {
      if (this.#sent.get(thread) === count) continue
      this.#sent.set(thread, count)
      core.calls.send(thread, 'sourceIndex', [sourceIndex()])
    }
  }
  learn(index: SourceIndex): void {
    this.#index = index
  }
  /** Finds a behavior's module in this worker's copy of the index. Rejects as `findSourceOnMain` throws. */
  async find(from: NamedSource): Promise<Source> {
    try {
      return resolve(this.#core, from, this.#index)
    } catch (error) {
      await this.#core.sleep(UNKNOWN_SOURCE_WAIT_MS)
      throw error
    }
  }
}

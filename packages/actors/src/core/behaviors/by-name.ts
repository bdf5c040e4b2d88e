// Behaviors by name alone, as nodes speak of them: a peer can never make this process load a module by its URL.
//
// Invariants: a name is looked up among what this process's first thread has defined, by its own imports; what is found
// must have the same protocol (name, version, names of handlers), or it is refused. The options of a composed behavior
// come as they are. Host threads have a copy of the first thread's index, for the time in which that thread is stalled.
import { allSources, type NamedSource, type Source, sourceNamed } from './definition.ts'
import { BehaviorUnavailable, InvalidCall } from '../errors.ts'
import { type Protocol, protocolIn } from './protocol.ts'
import type { BehaviorThread } from './thread.ts'

/** A behavior as another node can find it. */
export type FarBehavior = readonly [source: NamedSource, protocol: string]

/** Whether a source came from another node. */
export function isFar(from: unknown): from is FarBehavior {
  return Array.isArray(from)
}

/** As it is told to another node. */
export function farBehavior(from: Source, protocol: Protocol): FarBehavior {
  return [namesOf(from), protocol.core.platform.protocols.text(protocol.number)]
}
/** Without the URLs, which differ from program to program. */
export function namesOf(from: Source): NamedSource {
  const { name } = from
  return 'inner' in from ? { name, options: from.options, inner: namesOf(from.inner) } : { name }
}

/** The protocol that another node has told of. Throws InvalidCall for a text that is none. */
export function protocolOf(core: BehaviorThread, text: string): Protocol {
  if (protocolIn(text) === undefined)
    throw new InvalidCall('another node has sent an invalid description of a behavior')
  return core.behaviors.protocol(core.platform.protocols.intern(text))
}

/** Where this process has what is meant. Rejects with BehaviorUnavailable. */
export async function nearSource(core: BehaviorThread, from: NamedSource): Promise<Source> {
  if (core.platform.thread === 0) return sourceHere(core, from)
  const asked = core.calls.ask(0, 'sourceOf', [from]) as Promise<Source>
  return await core.stalls.unlessMainStalls(asked, () => core.sources.find(from))
}
/** On the first thread, which has loaded the program. */
export function sourceHere(core: BehaviorThread, from: NamedSource): Source {
  return resolve(core, from, sourceNamed)
}
function resolve(core: BehaviorThread, from: NamedSource, urlOf: typeof sourceNamed): Source {
  const inner = 'inner' in from ? resolve(core, from.inner, urlOf) : undefined
  const url = core.upgrades.urlOf(from.name) ?? urlOf(inner === undefined ? 'behavior' : 'wrapper', from.name)
  if (url === undefined) {
    const what = inner === undefined ? 'behavior or goroutine' : 'wrapper'
    const text = `this node has no ${what} named '${from.name}': import the module that defines it in the program of this node`
    throw new BehaviorUnavailable(core.places.self === '' ? text : `${core.places.self}: ${text}`)
  }
  if (inner === undefined) return { url, name: from.name }
  return { url, name: from.name, options: (from as { options: readonly unknown[] }).options, inner }
}

export type SourceIndex = ReturnType<typeof allSources>

/** How long a stalled first thread has to name a behavior that the copy lacks. It may have imported it since. */
const UNKNOWN_SOURCE_WAIT_MS = 2_000

/** The copies of the first thread's index. */
export class Sources {
  readonly #core: BehaviorThread
  #index: SourceIndex = []
  /** On the first thread: by host thread, how many entries it has been sent. */
  readonly #sent = new Map<number, number>()

  constructor(core: BehaviorThread) {
    this.#core = core
  }

  /** On the first thread: brings the copies up to date. */
  share(): void {
    const core = this.#core
    if (core.platform.thread !== 0 || core.platform.threads === 1) return
    const index = allSources()
    for (const thread of core.others()) {
      if (this.#sent.get(thread) === index.length) continue
      this.#sent.set(thread, index.length)
      core.calls.send(thread, 'sourceIndex', [index])
    }
  }
  learn(index: SourceIndex): void {
    this.#index = index
  }
  /** Rejects with BehaviorUnavailable, also for a name that several modules define. */
  async find(from: NamedSource): Promise<Source> {
    const urlOf: typeof sourceNamed = (kind, name) => {
      const found = this.#index.filter(entry => entry[0] === kind && entry[1] === name)
      return found.length === 1 ? found[0]![2] : undefined
    }
    try {
      return resolve(this.#core, from, urlOf)
    } catch (error) {
      await this.#core.sleep(UNKNOWN_SOURCE_WAIT_MS)
      throw error
    }
  }
}

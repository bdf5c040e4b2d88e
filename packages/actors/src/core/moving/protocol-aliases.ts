// Moves actors whose wrappers or hosts have options to nodes of release 8. Such a node ignores the options in a
// snapshot, and takes those that were last announced for the protocol. So each of these moves announces its own options
// under an alias: the same protocol with another name, which that node uses only to compare versions and handlers.
//
// Invariants:
// - An alias belongs to one source thread, and to one move at a time.
// - It is used again only after its announcement and its move have ended, so no late announcement replaces the options.
// - A thread has few aliases, because the target never removes a protocol from its table.
import { namesOf, type RemoteBehavior } from '../behaviors/by-name.ts'
import { type Source, source } from '../behaviors/definition.ts'
import type { LoadedBehavior, ProtocolData } from '../behaviors/protocol.ts'
import { RELEASE_9 } from '../peers/release.ts'
import { nameOf } from '../peers/thread-ids.ts'
import { FIRST_REMOTE_THREAD } from '../platform.ts'
import type { MoveRequest } from '../turns/extra.ts'
import type { MovingThread } from './thread.ts'

/** The maximum number of concurrent moves with an alias from this thread to one target thread. */
const MAX_ALIASES = 8

interface AliasedMove {
  readonly loaded: LoadedBehavior
  readonly onResult: (error: unknown) => void
  /** The number of the alias. Undefined while the move waits for a free one. */
  alias: number | undefined
  phase: 'waiting' | 'announcing' | 'announced'
}
/** The aliases for one target thread. */
interface Target {
  readonly free: number[]
  readonly waiting: Set<MoveRequest>
}

export class ProtocolAliases {
  readonly #core: MovingThread
  readonly #moves = new Map<MoveRequest, AliasedMove>()
  readonly #targets = new Map<number, Target>()

  constructor(core: MovingThread) {
    this.#core = core
  }

  /** True if the target could give this actor the options of another one. */
  isNeeded({ behavior }: LoadedBehavior, to: number): boolean {
    return to >= FIRST_REMOTE_THREAD && hasOptions(behavior[source]) && this.#core.nodes.releaseOf(to) < RELEASE_9
  }
  /** True if the target has loaded the behavior for this move. Otherwise asks it, and calls `onResult` with any error. */
  isAnnounced(loaded: LoadedBehavior, request: MoveRequest, onResult: (error: unknown) => void): boolean {
    const known = this.#moves.get(request)
    if (known !== undefined) return known.phase === 'announced'
    this.#moves.set(request, { loaded, onResult, alias: undefined, phase: 'waiting' })
    const target = this.#targets.get(request.to) ?? newTarget()
    this.#targets.set(request.to, target)
    target.waiting.add(request)
    this.#announceNext(target)
    return false
  }
  /** Returns the behavior's description for the snapshot of this move, or undefined if the move has no alias. */
  describe(loaded: LoadedBehavior, request: MoveRequest): RemoteBehavior | undefined {
    const move = this.#moves.get(request)
    return move?.phase === 'announced' ? this.#aliased(loaded, move.alias!) : undefined
  }
  /** Frees the alias of a move that has succeeded or failed. */
  ended(request: MoveRequest): void {
    const move = this.#moves.get(request)
    if (move === undefined) return
    this.#moves.delete(request)
    const target = this.#targets.get(request.to)
    if (move.phase === 'waiting') target?.waiting.delete(request)
    else if (move.phase === 'announced' && target !== undefined) this.#free(target, move.alias!)
  }
  lost(thread: number): void {
    this.#targets.delete(thread)
  }

  #announceNext(target: Target): void {
    const [request] = target.waiting
    if (request === undefined || target.free.length === 0) return
    target.waiting.delete(request)
    const move = this.#moves.get(request)!
    move.alias = target.free.pop()!
    move.phase = 'announcing'
    const settle = (error?: unknown): void => {
      move.phase = 'announced'
      if (this.#moves.has(request)) move.onResult(error)
      else this.#free(target, move.alias!)
    }
    this.#announce(move, request.to).then(() => settle(), settle)
  }
  async #announce({ loaded, alias }: AliasedMove, to: number): Promise<void> {
    await this.#core.calls.ask(to, 'knows', [this.#aliased(loaded, alias!), loaded.protocol.number])
  }
  #aliased({ behavior, protocol }: LoadedBehavior, alias: number): RemoteBehavior {
    const { platform, threadIds } = this.#core
    const data = JSON.parse(platform.protocols.text(protocol.number)) as ProtocolData
    const name = `${data.name} from ${nameOf(threadIds.self)}/${platform.thread}.${alias}`
    return [namesOf(behavior[source]), JSON.stringify({ ...data, name })]
  }
  #free(target: Target, alias: number): void {
    target.free.push(alias)
    this.#announceNext(target)
  }
}

function newTarget(): Target {
  return { free: Array.from({ length: MAX_ALIASES }, (_, alias) => alias), waiting: new Set() }
}
function hasOptions(from: Source): boolean {
  return 'inner' in from && (from.options.some(option => option !== undefined) || hasOptions(from.inner))
}

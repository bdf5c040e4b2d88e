// What only some actors have: children, watchers, timers, turns beside each other, a name, a stop on its way. Made when
// first needed, so that an idle actor without any of it stays small. Each actor of a key has one, so the fields that
// few actors set are in a second object, made when one of them is set.
//
// Invariants: `attention` is set while anything here must be looked at before the next turn. Local children are known
// by their address, those on other threads by id, as each ref to them has an address of its own.
import type { Cell } from './cell.ts'
import type { Address } from '../actors/address.ts'
import type { EffectRecorder, SenderFence, Sending } from '../actors/live-actor.ts'
import type { Checkpoint } from './checkpoint.ts'
import type { EndNotices } from './end-notices.ts'
import type { OwedReplies } from './owed-replies.ts'
import type { Followed, Hears } from './followed.ts'
import type { ActorId, TroupeError } from '../errors.ts'
import type { Intake } from './intake.ts'
import type { Mailbox } from './mailbox.ts'
import type { UserTimer, Watch } from './own-calls.ts'
import type { Pipe } from './pipes.ts'
import type { KeyedGroup, RoutedRef } from '../actors/keyed-ref.ts'
import type { Turn } from './turn.ts'
import type { Waits } from './waits.ts'
import type { Watchers } from './watchers.ts'

// ── children ─────────────────────────────────────────────────────────────────────────────────────────────────
// Those of an actor on its own thread: a doubly linked list through their cells, as a Set would cost more than the
// cell's own part in the directory, and a million children are no rare case.
//
// Invariants: a cell is in the list of its parent from its spawn until it has stopped, and in no other; the parent's
// `extra.firstChild` is the youngest.
export function link(parent: Cell, child: Cell): void {
  const { more } = parent
  const elder = more.firstChild
  child.elder = elder
  if (elder !== undefined) elder.younger = child
  more.firstChild = child
}

export function unlink(parent: Cell, child: Cell): void {
  const { elder, younger } = child
  if (elder !== undefined) elder.younger = younger
  if (younger !== undefined) younger.elder = elder
  else if (parent.extra?.firstChild === child) parent.extra.firstChild = elder
  child.elder = child.younger = undefined
}

/** That somebody wants an actor to move. */
export interface MoveRequest {
  readonly to: number
  /** By the common clock: when it must have been done. */
  readonly until: number
  /** Balancing wants it, and no program has asked. So the state must arrive unchanged. */
  readonly isAutomatic: boolean
  readonly done: (error: TroupeError | undefined) => void
}

/** The body of a goroutine (core/context/goroutine-run.ts). */
interface Body {
  begin(): void
  /** It is asked to stop. */
  interrupt(): void
  /** Its actor has stopped; with an error, where that is why. */
  finish(error: TroupeError | undefined): void
}

const NONE: readonly number[] = []

// What waits for a turn, in the order in which it comes first where there is something of each: the actor's own calls
// that may run beside a waiting turn, its others, and messages.
export const OWN_BESIDE = 0
export const MESSAGES = 2
export const KINDS = 3

/** The fields of Extra that few actors set, and that a plain turn does not read. */
class RareFields {
  /** Children on other threads. */
  away: Map<ActorId, Address> | undefined = undefined
  /** By the watched actor's id. */
  watching: Map<ActorId, Watch> | undefined = undefined
  timers: Map<number, UserTimer> | undefined = undefined
  timersMade = 0
  /** Promises whose values its handlers are to be called with, by their numbers, which are among those of timers. */
  pipes: Map<number, Pipe> | undefined = undefined
  /** From when on its context counts what has elapsed, once it does. */
  origin: number | undefined = undefined
  name: string | undefined = undefined
  hasCalledItself = false
  /** Others have copies of its keys' actors, which merge: these begin turns also where their node does not count. */
  merges = false
  /** It belongs to its node: it does not leave with the others, and ends last (core/cluster/retire.ts). */
  resident = false
  /** It serves others, so a close stops it only after their `stopping` hooks. */
  stopsLast = false
  /** Set where the actor is a goroutine. */
  run: Body | undefined = undefined
  /** Whom it follows. */
  hears: Hears | undefined = undefined
  /** By sender: the number of the last message that it has had of those that may come again. */
  heard: Map<string, number> | undefined = undefined
  /** When its restarts were, as far as they count, oldest first (core/supervision/strategy.ts). */
  restarts = NONE
  /** It has been revived without a checkpoint: what it had begun before has ended. */
  reborn = false
  /** How many lives have ended. */
  lives = 0
  /** The state that the last one had, until the next one has its own. */
  before: unknown = undefined
  /** How often it has moved, while it has no route. */
  epoch = 0
  /** Where it is to move, the first first. */
  moves: MoveRequest[] | undefined = undefined
  onStop: (() => void)[] | undefined = undefined
  onRoom: ((error: TroupeError | undefined) => void)[] | undefined = undefined
  /** Set while a host wants it to stop if it is idle. Gets whether it stops. */
  idleStop: ((stops: boolean) => void) | undefined = undefined
  /** The ids of its children on other threads that had no work when they were last asked. */
  idleChildren: Set<string> | undefined = undefined
  owedReplies: OwedReplies | undefined = undefined
}

/** Reads and writes each of the rare fields as its own. It allocates them when the first one gets another value. */
class WithRareFields {
  #rare: RareFields | undefined = undefined

  static {
    for (const [name, initial] of Object.entries(new RareFields()) as [keyof RareFields, unknown][]) {
      Object.defineProperty(this.prototype, name, {
        get(this: WithRareFields): unknown {
          return this.#rare === undefined ? initial : this.#rare[name]
        },
        set(this: WithRareFields, value: never): void {
          if (this.#rare !== undefined || value !== initial) (this.#rare ??= new RareFields())[name] = value
        },
      })
    }
  }
}

export class Extra extends (WithRareFields as unknown as new () => RareFields) implements Sending {
  attention = false
  /** Messages that may run beside a waiting turn. */
  aside: Mailbox | undefined = undefined
  /** The actor's own timers and notices. */
  side: Mailbox | undefined = undefined
  /** Those of them that may run beside a waiting turn. */
  sideAside: Mailbox | undefined = undefined
  /** Those of them that tell of an end, while they wait behind messages. */
  endNotices: EndNotices | undefined = undefined
  /** Set where it says itself how many asks may wait. */
  intake: Intake | undefined = undefined
  /** Whether nothing waits beside the mailbox. */
  get empty(): boolean {
    return !this.aside?.count && !this.side?.count && !this.sideAside?.count
  }
  /** Which kind has had the last turn, and which one is to have the next: each of them has its turn. */
  last = MESSAGES
  chosen = MESSAGES
  /** Open turns of interleaving and readonly handlers. */
  beside: Set<Turn> | undefined = undefined
  readers = 0

  firstChild: Cell | undefined = undefined
  /** Who hears of this actor's end. */
  watchers: Watchers | undefined = undefined

  /** The ref with a route that leads to it, where it has one: what it gives as its own. */
  as: RoutedRef | undefined = undefined
  /** It begins turns only where its node counts (core/groups/lease-gate.ts). */
  leased = false
  /** The group that it is this thread's way to, if it is one (core/groups/groups.ts). */
  group: KeyedGroup | undefined = undefined
  /** Set where a host runs its turns: it does nothing by itself. */
  recorded: EffectRecorder | undefined = undefined
  /** What it has said, and who follows it. */
  feed: Followed | undefined = undefined
  /** It moves as soon as its turns have ended. */
  departing = false
  /** It has just moved here. */
  senderFence: SenderFence | undefined = undefined
  /** What its successor on another thread would go on with, where its behavior has checkpoints. */
  checkpoint: Checkpoint | undefined = undefined
  /** Whether what it sends may have to wait. */
  get holds(): boolean {
    const { senderFence, checkpoint, recorded } = this
    return (
      senderFence !== undefined ||
      recorded !== undefined ||
      (checkpoint !== undefined && checkpoint.outbox !== undefined)
    )
  }
  /** Its timers or watches are others now, or it has begun to count time. */
  touch(): void {
    if (this.checkpoint !== undefined) this.checkpoint.stale = true
  }
  /** What its code waits for at channels. */
  waits: Waits | undefined = undefined
  stopping = false
  draining = false
  /** Of its own calls, those that a drain still waits for; -1 while there are messages. */
  owed = -1
  /**
   * Whether a drain is over: its messages are handled, and what was due by then. Timers that go on would keep it for
   * ever.
   */
  isDrained(mailbox: Mailbox | undefined): boolean {
    if (mailbox?.count || this.aside?.count) return false
    if (this.owed < 0) this.owed = (this.side?.count ?? 0) + (this.sideAside?.count ?? 0)
    return this.owed === 0 || this.empty // a life that has ended took its own calls with it
  }

  /** Those on this thread, eldest first. */
  children(): Cell[] {
    const children: Cell[] = []
    for (let child = this.firstChild; child !== undefined; child = child.elder) children.push(child)
    return children.reverse()
  }

  open(turn: Turn): void {
    ;(this.beside ??= new Set()).add(turn)
    if (turn.method.readonly) this.readers++
  }
  close(turn: Turn): void {
    if (this.beside?.delete(turn) && turn.method.readonly) this.readers--
  }
}

// Keeps session tokens short, however many writers a shard has had.
//
// A milestone is an event without an effect. It is never sent as a `change`, only in catch-up answers, and an answer
// brings everything that its sender has seen. So a replica that has a milestone has everything that its writer had seen
// by then, and a token can name the milestone instead. This holds on nodes of any release.
//
// Invariant: a token names a milestone only once that is on disk. It prefers a milestone that all owners have.
import { copyOf, type Event, hasSeen, see, type VersionVector, without } from '../../mergeable/version-vector.ts'

interface Milestone {
  readonly event: Event
  /**
   * The version vector that a milestone (a no-op change that shortens session tokens) stands for, including the
   * milestone.
   */
  readonly seen: VersionVector
}

/**
 * A session token longer than this causes a new milestone: one event that replaces the version vector in later tokens.
 */
const LONG_TOKEN_CHARS = 640
/**
 * The length beyond which a session token uses the newest milestone (one change id that stands for a whole version
 * vector), even if some owner still lacks that.
 */
const MAX_TOKEN_CHARS = 900

export class Milestones {
  #latest: Milestone | undefined
  /**
   * The latest milestone (one change id that stands for a whole version vector) that all owners have. Session tokens
   * prefer it, since any owner can then serve the session.
   */
  #stable: Milestone | undefined

  get latest(): Event | undefined {
    return this.#latest?.event
  }
  isDue(seen: VersionVector): boolean {
    const token = since(this.#latest, seen)
    // a token with one writer cannot be shortened, however long that writer's name is
    return token.size > 1 && charactersOf(token) > LONG_TOKEN_CHARS
  }
  add(event: Event, seen: VersionVector): void {
    this.#latest = { event, seen: copyOf(seen) }
  }
  /** Returns a few change ids for a session token, such that a replica that has these changes has all of `kept`. */
  standingFor(kept: VersionVector, isOnAllOwners: (event: Event) => boolean): VersionVector {
    const latest = this.#latest
    if (latest === undefined || !hasSeen(kept, ...latest.event)) return since(this.#stable, kept)
    if (latest !== this.#stable && isOnAllOwners(latest.event)) this.#stable = latest
    const token = since(this.#stable, kept)
    return charactersOf(token) <= MAX_TOKEN_CHARS ? token : since(latest, kept)
  }
}

function since(milestone: Milestone | undefined, seen: VersionVector): VersionVector {
  if (milestone === undefined) return seen
  const rest = without(seen, milestone.seen)
  see(rest, ...milestone.event)
  return rest
}
/** Returns an upper bound for the length of a version vector as JSON in base64. */
function charactersOf(seen: VersionVector): number {
  let characters = 8
  for (const [writer, ranges] of seen) characters += writer.length + 7 + ranges.length * (`${ranges.at(-1)}`.length + 1)
  return (characters * 4) / 3
}

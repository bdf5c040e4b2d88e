// Keeps the tokens of sessions short, however many writers a shard has had.
//
// A milestone is an event without an effect. It is never sent as a `change`, only in answers, and an answer brings all
// that its sender has seen. So whoever has a milestone has all that its writer had seen by then, and a token can name
// the milestone in place of all that. This holds on nodes of any release.
//
// Invariant: a token names a milestone only once that is on the disk. It prefers one that all owners have.
import { copyOf, type Event, hasSeen, see, type Seen, without } from '../../mergeable/seen.ts'

interface Milestone {
  readonly event: Event
  /** What it stands for, itself included. */
  readonly seen: Seen
}

/** Characters of a token from which a new milestone is made. */
const LONG_TOKEN_CHARS = 640
/** Characters of a token from which it names a milestone that some owner lacks. */
const MAX_TOKEN_CHARS = 900

export class Milestones {
  #latest: Milestone | undefined
  /** The latest that all owners have. */
  #stable: Milestone | undefined

  get latest(): Event | undefined {
    return this.#latest?.event
  }
  isDue(seen: Seen): boolean {
    const token = since(this.#latest, seen)
    // a milestone's own name stays, however long it is
    return token.size > 1 && charactersOf(token) > LONG_TOKEN_CHARS
  }
  add(event: Event, seen: Seen): void {
    this.#latest = { event, seen: copyOf(seen) }
  }
  /** Events that only a replica has which has all of `kept`. */
  standingFor(kept: Seen, isOnAllOwners: (event: Event) => boolean): Seen {
    const latest = this.#latest
    if (latest === undefined || !hasSeen(kept, ...latest.event)) return since(this.#stable, kept)
    if (latest !== this.#stable && isOnAllOwners(latest.event)) this.#stable = latest
    const token = since(this.#stable, kept)
    return charactersOf(token) <= MAX_TOKEN_CHARS ? token : since(latest, kept)
  }
}

function since(milestone: Milestone | undefined, seen: Seen): Seen {
  if (milestone === undefined) return seen
  const rest = without(seen, milestone.seen)
  see(rest, ...milestone.event)
  return rest
}
/** At most, as JSON in base64. */
function charactersOf(seen: Seen): number {
  let characters = 8
  for (const [writer, ranges] of seen) characters += writer.length + 7 + ranges.length * (`${ranges.at(-1)}`.length + 1)
  return (characters * 4) / 3
}

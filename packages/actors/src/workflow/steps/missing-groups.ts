// What a run does about a group that its process has not spawned. The program may spawn it later, or another process on
// the store may have it. So a stored tell to it waits, and so does a step that needs it.
//
// Invariants:
// - An attempt that lacks a group does not count, whatever its function makes of the error.
// - A thread checks the group of a child or a limit once, and only if it hosts no key of it.
import { InvalidCall, Refusal, TroupeError } from '../../core/errors.ts'
import { perThread } from '../../hosting/per-thread.ts'
import type { KeyData } from '../../persistent/key-data.ts'
import type { GroupWait } from '../journal/journal.ts'
import type { RunKey } from '../status.ts'
import { describeError } from '../thrown.ts'

/** A step looks for its group again after a tenth of the time that it has waited, within these bounds. */
const MIN_PAUSE_MS = 100
const MAX_PAUSE_MS = 60_000
/** By this time, another process that has the group would have taken the run. */
export const GROUP_OVERDUE_MS = 20_000
/** The errors of `ctx.group` and of a group's proxy. They reach a step inside the faults of other actors. */
const NO_GROUP =
  /ctx\.group: (?:no group of )?'(.+?)' (?:has been|does not name)|there is no group '(.+?)': spawn sharded/

const checkedGroups = perThread(() => new Set<string>())

/** Logs a warning if the key does not answer within the deadline of an ask. */
export function warnIfMissing(keyData: KeyData, { group, key }: RunKey): void {
  const { core, thread } = keyData
  const checked = checkedGroups(thread.scope)
  if (thread.refs.groups.has(group) || checked.has(group) || thread.isElsewhere(group)) return
  checked.add(group)
  const warn = (): void => {
    if (core.phase.isStopping) return
    const text = `it waits for the group '${group}', which does not answer; spawn that workflow too: sharded(…)`
    keyData.log('warn', text)
  }
  keyData.refTo(group, key).askUnknown('status', []).catch(warn)
}

/** Notices that an attempt has lacked a group. */
export class NeededGroups {
  missing: string | undefined
  readonly #keyData: KeyData
  /** A group that nobody has announced. The program may be about to, and a query does not need that. */
  #unknown: string | undefined

  constructor(keyData: KeyData) {
    this.#keyData = keyData
  }

  /** Throws InvalidCall if the step is better left to another process. */
  add(group: string): void {
    const { thread } = this.#keyData
    if (thread.hasGroup(group)) return
    this.#unknown = group
    if (!thread.isElsewhere(group)) return
    this.missing = group
    throw new InvalidCall(`this process has not spawned the group '${group}', so the step is left to another`)
  }

  /** Looks at an error of the function, or of one of its calls. */
  check(error: unknown): void {
    // the text of a refusal may quote what another run has failed by, long ago
    const failure = error instanceof Refusal ? error.cause : error
    if (!(failure instanceof Error) || failure instanceof Refusal) return
    const [, ofContext, ofProxy] = NO_GROUP.exec(describeError(failure)) ?? []
    this.missing ??= ofContext ?? ofProxy ?? (failure instanceof TroupeError ? this.#unknown : undefined)
  }
}

/** True if an attempt would lack the group again. Now and then one is made anyway, as the code may have changed. */
export function isStillMissing(keyData: KeyData, { group, triedAt }: GroupWait): boolean {
  return !keyData.thread.hasGroup(group) && keyData.now() - triedAt < MAX_PAUSE_MS
}

export function nextCheckAt({ since }: GroupWait, now: number): number {
  return now + Math.min(MAX_PAUSE_MS, Math.max(MIN_PAUSE_MS, Math.ceil((now - since) / 10)))
}

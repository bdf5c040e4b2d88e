// The tests of a release whose rule has been changed on purpose.
import { V0_6_0 } from '../mixed/releases.ts'

export interface ChangedRule {
  /** Matches `FILE > TEST`. */
  readonly tests: RegExp
  readonly why: string
}

/** By the commit of the release. After the next release, delete the list of this one. */
export const CHANGED_RULES: Readonly<Record<string, readonly ChangedRule[]>> = {
  [V0_6_0]: [
    {
      tests: /footprint.*a plain system adds only its listeners|servers.*the buffered logs of handlers/,
      why: 'Worker threads call their exit listeners when the process exits.',
    },
    {
      tests: /overload\/shedding.*the proxy of a replicated actor refuses/,
      why: 'It passes by its one seed. The release fails it with 8 of 10 seeds.',
    },
    {
      tests: /under-way\/supervised.*a second call joins the running goroutine/,
      why: 'The log warns of a start whose different arguments never run.',
    },
    {
      tests: /goroutines\.threads.*is no use once it has ended/,
      why: 'Cleanup may read ctx.signal and ctx.mailbox after the end.',
    },
    {
      tests: /plain\.threads.*is not advised for a built-in class/,
      why: "The error for a file's Blob names the cause, and what to send instead.",
    },
  ],
}

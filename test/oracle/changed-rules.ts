// The tests of a release whose rule has been changed on purpose.
import { V0_4_0 } from '../mixed/releases.ts'

export interface ChangedRule {
  /** Matches `FILE > TEST`. */
  readonly tests: RegExp
  readonly why: string
}

/** By the commit of the release. After the next release, delete the list of this one. */
export const CHANGED_RULES: Readonly<Record<string, readonly ChangedRule[]>> = {
  [V0_4_0]: [
    { tests: /mistakes.* > createSystem \{"thread":2\}/, why: 'The error lists all options, and `shedding` is new.' },
    {
      tests: /mistakes.* > definitions a rule that there is none of/,
      why: 'The error lists all options, and `cancellable` is new.',
    },
    {
      tests: /simulation-api.* > what goes wrong (a deadlock says who|a simulation that goes round)/,
      why: 'A simulation that hangs describes its waits in other words.',
    },
  ],
}

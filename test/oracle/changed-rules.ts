// The tests of a release whose rule has been changed on purpose.
import { V0_7_0 } from '../mixed/releases.ts'

export interface ChangedRule {
  /** Matches `FILE > TEST`. */
  readonly tests: RegExp
  readonly why: string
}

/** By the commit of the release. After the next release, delete the list of this one. */
export const CHANGED_RULES: Readonly<Record<string, readonly ChangedRule[]>> = {
  [V0_7_0]: [
    {
      tests: /pool-routing\.simulation.*which may be older/,
      why: 'every admitted router takes one report for many turns',
    },
    {
      tests: /endless\.simulation\.slow.*the bare TurnEnded/,
      why: 'it imitates a node of 0.3.0, which no longer joins',
    },
    {
      tests: /shutdown\.simulation\.slow.*a slow step.*is cut off by a signal/,
      why: 'leaveOnSignal exits with 1 if it has cut a step',
    },
    {
      tests: /interruptions\.medium.*cancelled far back in a long queue/,
      why: 'a cancelled job leaves its queue at once',
    },
    {
      tests: /socket-calls\.threads\.slow.*dismiss cuts off a streamed reply/,
      why: 'the stream of a session that is still valid goes on',
    },
    {
      tests: /mistakes\.threads.*createSystem \{"thread":2\}/,
      why: 'the message lists all options, and so also exitListeners',
    },
  ],
}

// The tests of a release whose rule has been changed on purpose.
import { V0_5_0 } from '../mixed/releases.ts'

export interface ChangedRule {
  /** Matches `FILE > TEST`. */
  readonly tests: RegExp
  readonly why: string
}

/** By the commit of the release. After the next release, delete the list of this one. */
export const CHANGED_RULES: Readonly<Record<string, readonly ChangedRule[]>> = {
  [V0_5_0]: [
    { tests: /offload.*are refused where nobody takes them/, why: 'A message can hold `moved` bytes.' },
    { tests: /servers.* > the buffered logs of handlers/, why: 'The end of a thread calls no `exit` listeners.' },
    { tests: /mistakes.* > createSystem \{"thread":2\}/, why: 'The error lists all options, and some are new.' },
    { tests: /kept-values.* > each public name has a row/, why: '`asPlain` and `shared` are new names.' },
    {
      tests: /disturbed\/option.*end a persistent key/,
      why: 'Its one seed takes another course, without an eviction.',
    },
    {
      tests: /overload\/shedding.*after a stall of 7000 ms/,
      why: 'It passes by its one seed. With 12 of 16 seeds, the release also refuses up to 8 asks.',
    },
    {
      tests: /cluster\/clocks.* > a (node|process) goes by the time of/,
      why: "A `Date.now` that is replaced after Troupe's import is a test's fake, and no longer a wrong clock.",
    },
  ],
}

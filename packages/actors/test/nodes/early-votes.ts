// Votes on leaving a member out that begin before its leases have run out, as where whoever begins one does not know how
// lately others have heard the member. Only there it shows what else keeps it from being declared down with a lease.
import { MembershipConsensus } from '../../src/runtime/membership/consensus.ts'
import { breaks } from '../fixtures/breaking.ts'

/** Until the test has ended: who has been silent for so long, ms, counts as gone. */
export function votesBeginAfter(silence: number): void {
  breaks(
    MembershipConsensus.prototype,
    'age',
    old =>
      function (this: MembershipConsensus, ...args: Parameters<MembershipConsensus['age']>) {
        const age = old.apply(this, args)
        return age < silence ? age : Infinity
      },
  )
}

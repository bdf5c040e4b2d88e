// Balancing, as a part that a thread installs. Only a system with the option `balance` loads this file.
import { receiveNotice } from '../balance/eager.ts'
import type { BalanceNotice } from '../balance/notices.ts'
import { sample } from '../balance/sampling.ts'
import { byNode } from './call-schemas.ts'
import type { Part } from './part.ts'
export { startBalancing } from '../balance/rounds.ts'
/** Exported so that the loader can compare it with its own InvalidCall, and detect a second copy of this package. */
export { InvalidCall } from '../errors.ts'

export const balancePart = {
  calls: {
    sample: byNode(core => sample(core)),
    /** Shares load-balancing hints, such as a handler's measured turn duration, between the threads of one process. */
    balance: byNode((core, notice: BalanceNotice) => receiveNotice(core, notice)),
  },
} satisfies Part

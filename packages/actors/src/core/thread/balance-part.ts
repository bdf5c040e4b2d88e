// Balancing, as a part that a thread installs. Only a system with the option `balance` loads this file.
import { receiveNotice } from '../balance/eager.ts'
import { sample } from '../balance/sampling.ts'
import type { Part } from './call-schemas.ts'
export { startBalancing } from '../balance/rounds.ts'
/** The loader compares this class with its own, to detect a second instance of this package. */
export { InvalidCall } from '../errors.ts'

export const balancePart: Part = { calls: { sample, balance: receiveNotice } }

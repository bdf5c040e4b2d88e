// Defines and validates the `balance` option of `createSystem`.
import { checkOptions } from '../../client/check-options.ts'
import { InvalidCall, describeValue } from '../errors.ts'
import { type BalancePolicy, balancePolicy } from './policy.ts'

/** How a system balances itself: `createSystem({ balance })`. */
export interface BalanceOptions {
  /**
   * The time between two rounds, in ms. An actor moves when three rounds in a row have called for it.
   * @default 1,000
   */
  every?: number
  /** The largest number of actors that are moved to other threads in one balancing round. @default 64 */
  moves?: number
  /** A function that decides which actors move. If it fails, there is a `balanceFailed` event. @default `balancePolicy()` */
  policy?: BalancePolicy
  /**
   * Whether threads also move actors between rounds, within milliseconds: compute-heavy actors to idle threads, and
   * communicating actors to each other (docs/actors/balance.md). The policy is not asked about these moves, and `moves` does
   * not limit them.
   * @default `true`, but `false` if you pass `policy` or `moves`
   */
  eager?: boolean
}

export interface BalanceSettings {
  readonly every: number
  readonly moves: number
  readonly policy: BalancePolicy
  readonly eager: boolean
}

const DEFAULT_ROUND_MS = 1_000
const DEFAULT_MAX_MOVES = 64
/** The number of balancing rounds after an actor's first move in which it is not moved again. */
const COOLDOWN_ROUNDS = 8

/** Validates the `balance` option of `createSystem`. Returns undefined if balancing is off. Throws InvalidCall. */
export function balanceSettings(
  call: string,
  option: 'off' | 'on' | BalanceOptions = 'off',
): BalanceSettings | undefined {
  if (option === 'off') return undefined
  if (option !== 'on' && (typeof option !== 'object' || option === null)) {
    throw new InvalidCall(
      `${call}: balance is ${describeValue(option)}; pass 'on', 'off', or { every, moves, policy, eager }`,
    )
  }
  const options = option === 'on' ? {} : option
  checkOptions(`${call}: balance`, options, { every: 'positive', moves: 'count', policy: 'function', eager: 'boolean' })
  const {
    every = DEFAULT_ROUND_MS,
    moves = DEFAULT_MAX_MOVES,
    policy = balancePolicy({ moves, rest: every * COOLDOWN_ROUNDS }),
  } = options
  const { eager = options.policy === undefined && options.moves === undefined } = options
  return { every, moves, policy, eager }
}

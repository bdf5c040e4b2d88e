// `judge(history, model)` checks linearizability: whether each operation can have taken effect atomically at some
// moment between its call and its return (Herlihy and Wing, 1990). A history is linearizable exactly if each
// independent part is, so each key is searched separately.
//
// A failed operation did not happen. An operation of unknown outcome may have happened at any time after its call, or
// never. Two operations that share an instant overlap. The verdict is either correct or `undecided`, because the search
// can take exponential time in the number of overlapping operations.
import { checkOptions } from '../../client/check-options.ts'
import { checkOperation } from './history.ts'
import type { Operation, SequentialModel } from './model.ts'
import { explain } from './report.ts'
import { search } from './search.ts'

/**
 * The options of `judge`: `steps` is how many steps the search may take for one key, 5,000,000 by default, which is
 * some seconds.
 */
export interface JudgeOptions {
  /** The limit of model steps and state comparisons for one key; 5,000,000 by default, which takes some seconds. */
  steps?: number
}

/**
 * The result for a history that is not linearizable, or could not be decided. `explanation` describes it in a few
 * lines.
 */
export interface Unexplained {
  readonly verdict: 'refused' | 'undecided'
  readonly operations: number
  readonly parts: number
  /** The key for which no valid order exists, or none was found. */
  readonly key: string
  /** The longest valid order of that key's operations that was found. */
  readonly order: readonly Operation[]
  /** The operations that could come next after `order`. The model rejects each of them. */
  readonly stuck: readonly Operation[]
  /** A readable summary, in a few lines. */
  readonly explanation: string
}

/**
 * The result of `judge`: its `verdict`, how many `operations` it is about, and how many keys (`parts`) they belong to.
 */
export type Judgement =
  | { readonly verdict: 'linearizable'; readonly operations: number; readonly parts: number }
  | Unexplained

/**
 * Thrown by `assertLinearizable` if a history is not linearizable, or the search ran out of steps. `judgement` says
 * which.
 */
export class NotLinearizable extends Error {
  readonly judgement: Unexplained
  constructor(judgement: Unexplained) {
    super(judgement.explanation)
    this.judgement = judgement
  }
  override get name(): string {
    return 'NotLinearizable'
  }
}

/**
 * Judges whether a history is linearizable by a model. The operations may come in any order. Throws HistoryError if one
 * of them cannot be right, such as one that returns before it is called. Each overlapping operation can double the
 * work. If the verdict is `undecided`, use more keys or shorter histories.
 */
export function judge<State>(
  history: Iterable<Operation>,
  model: SequentialModel<State>,
  options: JudgeOptions = {},
): Judgement {
  checkOptions('judge', options, { steps: 'whole' })
  const { steps = 5_000_000 } = options
  const parts = partsOf(history, model)
  let operations = 0
  for (const part of parts.values()) operations += part.length
  const whole = { operations, parts: parts.size }
  let undecided: Unexplained | undefined
  // Check short parts first: a violation there is found sooner, and is easier to understand.
  for (const [key, part] of [...parts].sort(([, a], [, b]) => a.length - b.length)) {
    const found = search(part, model, steps)
    const { verdict } = found
    if (verdict === 'linearizable') continue
    const { order, stuck } = found
    const unexplained = { verdict, ...whole, key, order, stuck, explanation: explain(key, part, found, model) }
    if (verdict === 'refused') return unexplained
    undecided ??= unexplained
  }
  return undecided ?? { verdict: 'linearizable', ...whole }
}

/** Judges a history like `judge`, and throws NotLinearizable unless the verdict is `linearizable`. */
export function assertLinearizable<State>(
  history: Iterable<Operation>,
  model: SequentialModel<State>,
  options?: JudgeOptions,
): void {
  const judgement = judge(history, model, options)
  if (judgement.verdict !== 'linearizable') throw new NotLinearizable(judgement)
}

function partsOf<State>(history: Iterable<Operation>, model: SequentialModel<State>): Map<string, Operation[]> {
  const parts = new Map<string, Operation[]>()
  let number = 0
  for (const op of history) {
    checkOperation(op, `operation ${++number}`)
    if (op.status === 'fail') continue
    const key = model.key?.(op) ?? op.key ?? ''
    const part = parts.get(key)
    if (part === undefined) parts.set(key, [op])
    else part.push(op)
  }
  return parts
}

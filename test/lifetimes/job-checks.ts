// The stricter promises of jobs and shields. Neither a move nor a request to end excuses a failure here.
import { ancestorsOf, type History, type Span } from './history.ts'
import { codeOf, dependsOnLoss, endOf, hasFailed, isHitByLoss, mayBeCancelled, wasCut } from './model.ts'

const isStart = ({ kind, cancelledAt }: Span): boolean => kind === 'start' && cancelledAt === undefined
const isQueued = ({ step }: Span): boolean => step.do === 'job' && step.isQueued
const hasReturned = (run: Span): boolean => run.endedAt !== undefined && !hasFailed(run)
/** Returns the spans below one, apart from the turns of the actors that it asks. */
const partsOf = ({ children }: Span): Span[] =>
  children.filter(({ kind }) => kind !== 'turn').flatMap(child => [child, ...partsOf(child)])

/** Each job completes exactly once, or is reported. Those of a queue run one at a time. */
export function checkJobs(history: History): void {
  for (const state of history.spans.filter(({ kind }) => kind === 'state')) {
    const starts = state.children.filter(isStart)
    for (const start of starts) checkRuns(history, state, start.children, start)
    const runsOfStarted = state.children.filter(({ step }) => step.do === 'once')
    if (state.step.body!.some(step => step.do === 'once')) checkRuns(history, state, runsOfStarted, state)
    const queued = starts.filter(isQueued).flatMap(start => start.children)
    for (const run of queued)
      if (queued.some(other => other.id < run.id && endOf(other) > run.startedAt && !isHitByLoss(history, other)))
        history.violate('queued jobs run side by side', run)
  }
  const dropped = history.spans.filter(
    span => isStart(span) && isQueued(span) && span.children.length === 0 && !isHitByLoss(history, span.state!),
  )
  if (dropped.length > history.deadStarts)
    history.violate('a queued job is dropped without a dead letter', dropped.at(-1)!)
}
function checkRuns(history: History, state: Span, runs: Span[], start: Span): void {
  const complete = runs.find(hasReturned)
  const last = runs.at(-1)
  if (complete === undefined) {
    const isReported = last !== undefined && history.faults.includes(String(last.error))
    if (!isReported && state.cancelledAt === undefined && !isHitByLoss(history, state))
      history.violate('a job is lost', last ?? start)
    return
  }
  if (complete !== last && !isHitByLoss(history, complete)) history.violate('a complete job runs again', last!)
  for (const part of partsOf(complete))
    if (wasCut(part) && !mayBeCancelled(part) && !dependsOnLoss(history, part))
      history.violate('a job completes without a part of its work', part)
}

/** Only a reported cut interrupts the code in a shield, or takes its lock. */
export function checkShields(history: History): void {
  for (const span of history.spans) {
    const { kind, step, children, signalledAt = Infinity } = span
    const isInterrupted = kind === 'held' ? signalledAt < endOf(span) : hasFailed(span) && !children.some(hasFailed)
    if (!isInterrupted || kind === 'throw' || !isShielded(span) || dependsOnLoss(history, span)) continue
    // A shield keeps no other actor or node alive.
    if ('actor' in step && history.statesOf(step.actor).some(mayBeCancelled)) continue
    if ('on' in step && history.departingNodes.has(step.on[0])) continue
    history.violate('shielded work is interrupted', span)
  }
}
function isShielded(span: Span): boolean {
  for (const one of [span, ...ancestorsOf(span)]) {
    const { kind, step } = one
    if (one.cancelledAt !== undefined || kind === 'turn' || kind === 'piped' || 'isShared' in step) return false
    if (step.do === 'go' && !step.isAwaited) return false
    // Unless its starter is supervised, such a goroutine belongs to the actor or the group.
    if ((kind === 'go' || kind === 'produce') && !['state', 'start'].includes(codeOf(one)?.parent!.kind ?? ''))
      return false
    // A restart ends a turn at once.
    if (kind === 'shield') return codeOf(one)!.kind === 'goroutine' || one.state!.cancelledAt === undefined
  }
  return false
}

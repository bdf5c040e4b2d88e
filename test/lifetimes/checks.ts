// The promises of the manual, as checks of a run's history. Each reports what breaks it with `history.violate`.
import { causesOf, type History, type Span } from './history.ts'
import { LEASE_MS, ON_PURPOSE } from './interpreter.ts'
import {
  cancelledSince,
  endOf,
  GRACE_MS,
  hasFailed,
  hasFailedInJob,
  mayBeCancelled,
  mayFail,
  ownersOf,
  PROPAGATION_MS,
  wasCut,
} from './model.ts'
import { SEMAPHORE_PERMITS, type StepOf } from './program.ts'

export const MAX_BACKOFF_MS = 2_000
const INTERRUPTIBLE = new Set<Span['kind']>([
  'sleep',
  'fetch',
  'receive',
  'select',
  'send',
  'acquire',
  'idle',
  'cleanup',
])
const REFUSABLE = new Set<Span['kind']>(['sleep', 'receive', 'select', 'send', 'lock', 'cleanup', 'goAll'])

/** Each job completes once, or its failure has a reason. Call it before the program stops its actors. */
export function checkCompletion(history: History): void {
  for (const span of history.spans) {
    const { kind, step, children } = span
    const isDone = span.endedAt !== undefined && !hasFailed(span)
    const isExcused = (): boolean => mayFail(history, span)
    if (hasFailed(span) && !isExcused()) history.violate('work fails without a reason', span)
    if (span.endedAt === undefined && !history.isRunning(span) && !isExcused())
      history.violate('work ends with its node, unreported', span)
    if (kind === 'piped' && isDone && span.deliveries !== 1 && (span.deliveries > 1 || !isExcused()))
      history.violate('a piped result does not arrive once', span)
    if (kind !== 'ask' && kind !== 'go' && kind !== 'goAll') continue
    const expected = kind === 'goAll' ? step.body!.length : 1
    if (children.length > expected) history.violate('work runs twice', span)
    if (!isDone) continue
    if (step.do === 'go' && !step.isAwaited) {
      if (children.length === 0 && span.endedAt! + PROPAGATION_MS < history.clock.now() && !isExcused())
        history.violate('a goroutine never starts', span)
    } else if (children.length < expected || children.some(child => hasFailed(child) || endOf(child) > endOf(span)))
      history.violate('unfinished work counts as done', span)
  }
}

/** A move, a drain, a leave or an upgrade waits for half of its deadline before it cuts a wait that takes no signal. */
export function checkCuts(history: History): void {
  const earliest = Math.min(
    ...history.spans.map(({ step, startedAt }) =>
      'deadline' in step
        ? startedAt + step.deadline / 2
        : step.do === 'close'
          ? startedAt
          : step.do === 'join'
            ? startedAt + 30_000
            : Infinity,
    ),
  )
  for (const span of history.spans)
    if (
      ['sleep', 'receive', 'select', 'send'].includes(span.kind) &&
      wasCut(span) &&
      !mayBeCancelled(span) &&
      endOf(span) < earliest - PROPAGATION_MS
    )
      history.violate('work is cut early', span)
}

/** The goroutines of `started` exist once, however often that hook runs. */
export function checkStandingWork(history: History): void {
  for (const state of history.spans.filter(({ kind }) => kind === 'state'))
    for (const step of state.step.body!.filter(one => one.do !== 'keep')) {
      const runs = state.children.filter(run => run.step === step)
      const last = runs.at(-1)
      for (const [index, run] of runs.entries())
        if (
          runs
            .slice(0, index)
            .some(earlier => history.lastMomentOf(earlier) > run.startedAt && !wasAbandoned(history, earlier))
        )
          history.violate('a goroutine of started runs beside its predecessor', run)
      if (runs.filter(run => run.deliveries > 0 && !hasFailed(run)).length > 1)
        history.violate('a finished job runs again', last!)
      if (mayBeCancelled(state) || !history.isRunning(state) || history.closedNodes.size > 0) continue
      const isAlive = step.do === 'once' ? runs.some(run => run.deliveries > 0) : last && history.isRunning(last)
      if (!isAlive && !(last && hasFailedInJob(last))) history.violate('a goroutine of started is lost', last ?? state)
      if (step.do === 'worker' && isAlive && (last!.node !== state.node || last!.version! < state.version!))
        history.violate('a service does not follow its actor', last!)
      if (step.do === 'worker' && last && endOf(last) + MAX_BACKOFF_MS < history.clock.now())
        history.violate('a service is not restarted', last)
    }
}

/** JavaScript cannot end a goroutine that outlasts a reported cut. Troupe goes on without it, or ends its node. */
function wasAbandoned({ losses, endedNodes }: History, span: Span): boolean {
  const endsWithNode = endOf(span) + PROPAGATION_MS > (endedNodes.get(span.node) ?? Infinity)
  return losses.length > 0 && (endsWithNode || String(span.error).startsWith('TurnEnded'))
}

/** A request to end reaches each wait below it, and no goroutine outlives its owner. */
export function checkCancellation(history: History): void {
  for (const span of history.spans) {
    const { kind, parent, startedAt } = span
    const end = history.lastMomentOf(span)
    if (INTERRUPTIBLE.has(kind) && end > Math.max(startedAt, cancelledSince(span)) + PROPAGATION_MS)
      history.violate('a cancelled wait goes on', span)
    else if (kind === 'receive' && !hasFailed(span) && span.endedAt! > cancelledSince(span) + PROPAGATION_MS)
      history.violate('cancelled code takes a value', span)
    if (kind === 'idle' && end > parent!.signalledAt! + 2_000)
      history.violate('an idle worker holds up its successor', span)
    if (kind !== 'goroutine' || history.closedNodes.size > 0 || wasAbandoned(history, span)) continue
    const stop = parent!.kind === 'go' && parent!.cancelledAt !== undefined && !hasFailed(parent!) ? [parent!] : []
    if ([...stop, ...ownersOf(span)].some(owner => end > endOf(owner) && endOf(owner) < startedAt + GRACE_MS))
      history.violate('a goroutine outlives its owner', span)
  }
}

/** A wait that begins after a stop or a cancellation rejects. The log reports it if it uses a channel, and only then. */
export function checkRefusals(history: History): void {
  const waits = history.spans.filter(({ kind }) => REFUSABLE.has(kind))
  for (const span of waits) {
    const isLate = span.isAfterStop || span.startedAt > cancelledSince(span) + PROPAGATION_MS
    const hasPassed = span.kind === 'lock' ? span.children.some(({ kind }) => kind === 'held') : !hasFailed(span)
    if (isLate && span.endedAt !== undefined && hasPassed) history.violate('a wait after a cancellation works', span)
  }
  const failed = waits.filter(span => usesChannel(span) && hasFailed(span))
  const refused = failed.find(({ isAfterStop, node }) => isAfterStop && !history.departingNodes.has(node))
  if (refused && history.refusalWarnings === 0) history.violate('a wait is refused in silence', refused)
  // The goroutine of a plain stream sends without a span.
  const hasPlainStream = history.steps.some(step => step.do === 'stream' && !step.isProduced)
  if (failed.length === 0 && !hasPlainStream && history.refusalWarnings > 0)
    history.violate('a warning has no refused wait', `${history.refusalWarnings} warnings`)
}
const usesChannel = ({ kind, step }: Span): boolean =>
  ['send', 'receive', 'select'].includes(kind === 'cleanup' ? (step as StepOf<'finally'>).cleanup : kind)

/** No lock has more holders than it admits. Code that ignores the loss of its lock is safe until the lease ends. */
export function checkLocks(history: History): void {
  const kindOf = ({ step }: Span): string => (step as StepOf<'lock'>).kind
  const nameOf = (span: Span): string => kindOf(span).replace('read', 'write')
  const held = history.spans.filter(({ kind }) => kind === 'held')
  for (const [index, span] of held.entries()) {
    const others = held
      .slice(0, index)
      .filter(other => nameOf(other) === nameOf(span) && (kindOf(other) !== 'read' || kindOf(span) !== 'read'))
      .filter(
        other => span.startedAt < Math.min(history.lastMomentOf(other), (other.signalledAt ?? Infinity) + LEASE_MS / 2),
      )
    if (others.length >= (kindOf(span) === 'semaphore' ? SEMAPHORE_PERMITS : 1))
      history.violate('a lock has too many holders', span)
  }
  for (const span of history.spans)
    if (/^lock-(cycle|reentered)$/.test((span.error as { code?: string } | undefined)?.code ?? ''))
      history.violate('a deadlock is reported where none is', span)
}

/** Judges a fault that has cost an actor its state. */
export function checkRestart(history: History, error: unknown): void {
  const causes = causesOf(error)
  if (causes.some(({ message }) => message.includes(ON_PURPOSE))) return
  if (causes.some(({ name }) => ['Aborted', 'AbortError', 'WorkCut'].includes(name)))
    history.violate('a cancellation restarts an actor', causes.join(', '))
  else if (
    history.losses.length + history.departingNodes.size === 0 &&
    !history.spans.some(span => ['crash', 'stop', 'throw'].includes(span.kind))
  )
    history.violate('an actor restarts without a reason', causes.join(', '))
}

export function checkChannels(history: History): void {
  if (history.closedNodes.size > 0) return
  const missing = [...history.sent.difference(history.received)]
  if (missing.length > 0) history.violate('a value is lost', missing.join(', '))
}

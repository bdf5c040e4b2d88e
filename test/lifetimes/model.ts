// The model behind the checks: which spans a cancellation or a reported loss must reach, and which it may reach.
import { ancestorsOf, causesOf, type History, type Span } from './history.ts'
import type { StepOf } from './program.ts'

/** How long a request to end may take to reach the last descendant. Each message takes 10 ms at most. */
export const PROPAGATION_MS = 400
/** How long a stopped goroutine may clean up before its owner goes on without it. */
export const GRACE_MS = 5_000

export const endOf = (span: Span): number => span.endedAt ?? Infinity
export const hasFailed = (span: Span): boolean => span.error !== undefined
export const hasFailedInJob = ({ children }: Span): boolean =>
  children.some(step => step.kind !== 'idle' && hasFailed(step))
export const wasCut = ({ error }: Span): boolean => causesOf(error).some(({ name }) => name === 'WorkCut')
const isPlainTurn = ({ kind, step }: Span): boolean => kind === 'turn' && (step as StepOf<'ask'>).handler === 'plain'
/** Returns the span of the handler, piped promise or goroutine that runs a step. */
export const codeOf = (span: Span): Span | undefined =>
  ancestorsOf(span).find(({ kind }) => ['turn', 'piped', 'goroutine'].includes(kind))
const hasPiped = (span: Span): boolean =>
  span.children.some(child => child.kind === 'pipe' || (child.kind !== 'turn' && hasPiped(child)))
const shieldsIn = ({ children }: Span): Span[] =>
  children.flatMap(child => (child.kind === 'shield' ? [child] : child.kind === 'goroutine' ? [] : shieldsIn(child)))

/** Returns the time from which the span must be ending, or Infinity. This is the model of the tree of scopes. */
export function cancelledSince(span: Span | undefined): number {
  if (span === undefined || isPlainTurn(span) || ['piped', 'shield'].includes(span.kind)) return Infinity
  if (span.kind === 'turn' && hasPiped(span)) return Infinity
  const own = span.cancelledAt ?? Infinity
  // An actor that is told to stop finishes its turn first.
  if (span.kind === 'state') return endOf(span)
  if (span.kind !== 'go') return Math.min(own, cancelledSince(span.parent))
  const starter = codeOf(span)
  // A stop is passed on when no shield is open.
  const inherited =
    starter?.kind === 'goroutine' ? Math.max(cancelledSince(starter), ...shieldsIn(starter).map(endOf)) : Infinity
  const reaches = starter !== undefined && inherited + PROPAGATION_MS < endOf(starter)
  return Math.min(own, reaches ? inherited : Infinity, ...ownersOf(span).map(endOf))
}
/** Returns the groups and the actor that a goroutine must not outlive. */
export function ownersOf(span: Span): Span[] {
  const ancestors = ancestorsOf(span)
  const turn = ancestors.findIndex(({ kind }) => kind === 'turn')
  const groups = ancestors.slice(0, turn < 0 ? undefined : turn).filter(({ kind }) => kind === 'goAll')
  return span.state ? [...groups, span.state] : groups
}
/** True if the program has asked the span to end, or anything that it belongs to. */
export function mayBeCancelled(span: Span | undefined): boolean {
  if (span === undefined) return false
  if (span.cancelledAt !== undefined || span.state?.cancelledAt !== undefined) return true
  if (
    span.kind === 'go' &&
    !(span.step as StepOf<'go'>).isAwaited &&
    ownersOf(span).some(({ kind }) => kind === 'goAll')
  )
    return true
  if (
    span.kind === 'go' &&
    ancestorsOf(span).some(one => ['worker', 'once', 'job'].includes(one.step.do) && hasFailedInJob(one))
  )
    return true
  return !isPlainTurn(span) && mayBeCancelled(span.parent)
}
/** Any upgrade stops the producers that belong to no actor. */
function isOfUpgradedProducer({ spans }: History, span: Span): boolean {
  const producers = [span, ...ancestorsOf(span)].filter(({ kind, state }) => kind === 'produce' && state === undefined)
  return producers.some(
    one => hasFailed(one) && spans.some(({ kind, startedAt }) => kind === 'upgrade' && startedAt <= endOf(one)),
  )
}
/** Any upgrade aborts the signals of goroutines that belong to no actor. Only one of their own module stops them. */
function isEndedByUpgrade({ steps }: History, { error }: Span): boolean {
  if (String(error).includes('about to end, for an upgrade')) return true
  return String(error).includes('was stopped') && steps.some(step => step.do === 'upgrade' && !step.isUnrelated)
}
/** True if a loss was reported for the span's node while the span was running. */
export function isHitByLoss({ losses }: History, span: Span): boolean {
  return losses.some(
    ({ node, from, to, endsActors }) =>
      (node === '' || node === span.node || node === span.producerNode) &&
      (span.kind === 'state' ? endsActors : span.kind !== 'main') &&
      span.startedAt <= to + PROPAGATION_MS &&
      endOf(span) >= from - PROPAGATION_MS,
  )
}
/** True if a reported loss has hit the span, something that it belongs to, or something that it waits for. */
export function dependsOnLoss(history: History, span: Span): boolean {
  const { kind, step, children, error } = span
  const owners = [span, ...ancestorsOf(span)].flatMap(one => [one, one.state ?? one])
  const targets = 'actor' in step ? history.statesOf(step.actor) : []
  // The history does not know where a channel's home is, or through which node an ask went. The error names it.
  const namesLostNode =
    ['ask', 'stream', 'send', 'receive', 'select', 'idle', 'cleanup'].includes(kind) &&
    history.losses.some(({ node }) => new RegExp(`node '?${node}\\b`).test(String(error)))
  return namesLostNode || [...owners, ...children, ...targets].some(one => isHitByLoss(history, one))
}
/** True if something that the program has done, or has been told of, accounts for the span's failure. */
export function mayFail(history: History, span: Span): boolean {
  const { step, kind, children, parent } = span
  if (kind === 'throw' || children.some(hasFailed) || mayBeCancelled(span) || dependsOnLoss(history, span)) return true
  // A wait that was given the signal ends on request. checkJobs sees to it that its job runs again.
  if (wasCut(span) && kind !== 'idle') return true
  if (span.state === undefined && isEndedByUpgrade(history, span)) return true
  if (isOfUpgradedProducer(history, span)) return true
  if (kind === 'idle') return parent!.signalledAt !== undefined
  if ('on' in step && history.departingNodes.has(step.on[0]))
    return children.length < (step.do === 'goAll' ? step.body!.length : 1)
  return 'actor' in step && history.statesOf(step.actor).some(mayBeCancelled)
}

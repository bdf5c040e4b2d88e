// How a goroutine ends, as a pure state machine: who has asked for its end, and whether its work is then complete.
// goroutine-run.ts turns what happens into events, and carries out the effects.
//
// Invariants:
// - A request, a stop and a cut are never taken back, and neither is complete work.
// - Nothing here guesses. For code without a kind, core/turns/legacy supplies the `hasNoticed…` fields of an event.

/** A `named` goroutine is supervised, but has no kind. */
export type GoroutineRole = 'unnamed' | 'producer' | 'named' | 'job' | 'service'

export interface EndState {
  readonly role: GoroutineRole
  readonly hasBegun: boolean
  /** Whose signals a request to end has aborted: the goroutine's own, or also those of all goroutines below it. */
  readonly request: 'none' | 'own' | 'all'
  readonly isStopped: boolean
  /** True if Troupe stops the goroutine, because its thread or its code is replaced. */
  readonly isCut: boolean
  /** `in doubt`: the goroutine's tasks were asked to end, and have yet to say whether they left work unfinished. */
  readonly work: 'open' | 'in doubt' | 'unfinished' | 'complete'
}

export interface Exit {
  readonly how: 'return' | 'refusal' | 'error'
  readonly hasNoticedRequest: boolean
  /** True unless the code is known to have run to its end without learning of a stop. */
  readonly hasNoticedStop: boolean
}

export type EndEvent =
  | { readonly type: 'assign'; readonly role: GoroutineRole }
  | { readonly type: 'begin' | 'cut' | 'ask task' }
  | { readonly type: 'request'; readonly reachesAll: boolean }
  | { readonly type: 'stop'; readonly hasChildren: boolean }
  /** A descendant has ended early on request, or the actor has told this goroutine to return. */
  | { readonly type: 'dismiss' }
  /** The function of a supervised goroutine has ended. Its turn may go on. */
  | { readonly type: 'exit'; readonly exit: Exit }
  | { readonly type: 'end'; readonly exit: Exit; readonly hasRunningTask: boolean }
  | { readonly type: 'tasks answer'; readonly haveMadeWay: boolean }

export type EndEffect = 'abort signal' | 'ask descendants' | 'limit request' | 'await descendants' | 'dismiss parent'
export type EndStep = readonly [state: EndState, ...effects: EndEffect[]]

export const INITIAL_END_STATE: EndState = {
  role: 'unnamed',
  hasBegun: false,
  request: 'none',
  isStopped: false,
  isCut: false,
  work: 'open',
}

export function stepEnd(state: EndState, event: EndEvent): EndStep {
  switch (event.type) {
    case 'assign':
      // A producer learns its role when it begins, so a request may have come first.
      return [{ ...state, role: event.role, request: event.role === 'producer' ? 'none' : state.request }]
    case 'begin':
      return [{ ...state, hasBegun: true }]
    case 'cut':
      return [{ ...state, isCut: true }]
    case 'ask task':
      return [state.work === 'open' ? { ...state, work: 'in doubt' } : state]
    case 'request':
      return onRequest(state, event.reachesAll)
    case 'stop':
      return [{ ...(event.hasChildren ? unfinished(state) : state), isStopped: true }]
    case 'dismiss':
      return state.work === 'unfinished' ? [state] : [unfinished(state), 'dismiss parent']
    case 'exit':
      return onExit(state, event.exit)
    case 'end':
      return onEnd(state, event.exit, event.hasRunningTask)
    case 'tasks answer':
      return [state.work === 'in doubt' ? { ...state, work: event.haveMadeWay ? 'unfinished' : 'open' } : state]
  }
}

/** After the end: true unless the goroutine was stopped or cut, or has ended early on request. */
export const hasEndedByItself = ({ work, hasBegun, isStopped, isCut }: EndState): boolean =>
  work === 'complete' || (work === 'open' && hasBegun && !isStopped && !isCut)

const unfinished = (state: EndState): EndState => (state.work === 'complete' ? state : { ...state, work: 'unfinished' })

function onRequest(state: EndState, reachesAll: boolean): EndStep {
  const { role, request, isStopped } = state
  if (isStopped) return [state]
  // A job's return completes it, so the request reaches the job's descendants only if the job throws.
  const spreads = role === 'service' || role === 'named' || (role !== 'job' && reachesAll)
  if (request === 'all' || !spreads) return [request === 'none' ? { ...state, request: 'own' } : state, 'abort signal']
  return [{ ...state, request: 'all' }, 'abort signal', 'ask descendants']
}

/** True if the function ends because it was asked to, so that another run must go on with its work. */
function makesWay({ role, request }: EndState, { how, hasNoticedRequest }: Exit): boolean {
  if (request === 'none') return false
  return role === 'job' ? how === 'error' : role === 'service' || hasNoticedRequest
}

function onExit(state: EndState, exit: Exit): EndStep {
  if (exit.how === 'return')
    return state.role === 'service' && makesWay(state, exit)
      ? [state, 'limit request', 'await descendants']
      : [state, 'await descendants']
  if (!makesWay(state, exit)) return [state]
  if (state.request === 'all') return [state, 'limit request', 'await descendants']
  return [{ ...state, request: 'all' }, 'ask descendants', 'limit request', 'await descendants']
}

function onEnd(before: EndState, exit: Exit, hasRunningTask: boolean): EndStep {
  const [dismissed, ...effects]: EndStep = makesWay(before, exit) ? stepEnd(before, { type: 'dismiss' }) : [before]
  // The verdict on a goroutine's work can wait for its tasks only if it has returned uncut, and they have all ended.
  const cannotWait = before.work === 'in doubt' && (exit.how !== 'return' || before.isCut || hasRunningTask)
  const state = cannotWait ? unfinished(dismissed) : dismissed
  const isUnaware = state.isCut && state.work !== 'unfinished' && !exit.hasNoticedStop
  const isComplete = exit.how === 'return' && (state.role === 'job' || isUnaware)
  return [isComplete ? { ...state, work: 'complete' } : state, ...effects]
}

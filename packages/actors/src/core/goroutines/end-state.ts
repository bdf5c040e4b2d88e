// How a goroutine ends, as a pure state machine: who has asked for its end, and whether its work is then complete.
// runner.ts turns what happens into events, and carries out the effects.
//
// Invariants:
// - A request, a stop and a cut are never taken back, and neither is complete work.

export type GoroutineRole = 'unnamed' | 'producer' | 'job' | 'service'

export interface EndState {
  readonly role: GoroutineRole
  readonly hasBegun: boolean
  /** Whose signals a request to end has aborted: the goroutine's own, or also those of all goroutines below it. */
  readonly request: 'none' | 'own' | 'all'
  readonly isStopped: boolean
  /** True if Troupe stops the goroutine, because its thread or its code is replaced. */
  readonly isCut: boolean
  readonly work: 'open' | 'unfinished' | 'complete'
}

export interface Exit {
  readonly how: 'return' | 'refusal' | 'error'
  readonly isCausedByEndRequest: boolean
}

export type EndEvent =
  | { readonly type: 'assign'; readonly role: GoroutineRole }
  | { readonly type: 'begin' | 'cut' }
  | { readonly type: 'request'; readonly reachesAll: boolean }
  | { readonly type: 'stop'; readonly hasChildren: boolean }
  /** A descendant has ended early on request, or the actor has told this goroutine to return. */
  | { readonly type: 'dismiss' }
  /** The function of a supervised goroutine has ended. Its turn may go on. */
  | { readonly type: 'exit'; readonly exit: Exit }
  | { readonly type: 'end'; readonly exit: Exit }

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
    case 'request':
      return onRequest(state, event.reachesAll)
    case 'stop':
      return [{ ...(event.hasChildren ? unfinished(state) : state), isStopped: true }]
    case 'dismiss':
      return state.work === 'unfinished' ? [state] : [unfinished(state), 'dismiss parent']
    case 'exit':
      return onExit(state, event.exit)
    case 'end':
      return onGoroutineEnded(state, event.exit)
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
  const spreads = role === 'service' || (role !== 'job' && reachesAll)
  if (request === 'all' || !spreads) return [request === 'none' ? { ...state, request: 'own' } : state, 'abort signal']
  return [{ ...state, request: 'all' }, 'abort signal', 'ask descendants']
}

/** True if the function ends because it was asked to, so that another run must go on with its work. */
function isEndingToBeReplaced({ role, request }: EndState, { how, isCausedByEndRequest }: Exit): boolean {
  if (request === 'none') return false
  return role === 'job' ? how === 'error' : role === 'service' || isCausedByEndRequest
}

function onExit(state: EndState, exit: Exit): EndStep {
  if (exit.how === 'return')
    return state.role === 'service' && isEndingToBeReplaced(state, exit)
      ? [state, 'limit request', 'await descendants']
      : [state, 'await descendants']
  if (!isEndingToBeReplaced(state, exit)) return [state]
  if (state.request === 'all') return [state, 'limit request', 'await descendants']
  return [{ ...state, request: 'all' }, 'ask descendants', 'limit request', 'await descendants']
}

function onGoroutineEnded(before: EndState, exit: Exit): EndStep {
  const [state, ...effects]: EndStep = isEndingToBeReplaced(before, exit)
    ? stepEnd(before, { type: 'dismiss' })
    : [before]
  const isComplete = exit.how === 'return' && state.role === 'job'
  return [isComplete ? { ...state, work: 'complete' } : state, ...effects]
}

// Each thread's proxy for an available group. It finds the replica host on this node, or on another node if this one
// has none. From then on senders bypass the proxy.
//
// Invariants:
// - The proxy forwards messages in arrival order.
// - If no host is found for LOOKUP_TIMEOUT_MS, the waiting messages fail. In a closing system the proxy gives up
//   earlier, which is not a fault.
import { behavior, type Context, InvalidCall, type Ref } from '@troupe/actors'
import { declareTraits, direct, isGone, type Router, sites } from '@troupe/actors/hosting'
import { closing, retry } from '@troupe/actors/internal'
import { closingError } from '../sharding/closed.ts'
import { findHostOn } from './settings.ts'

interface State {
  readonly group: string
  host: Ref<Router> | undefined
}
type Ctx = Context<State>

/**
 * How long a proxy looks for the actor that holds a node's replicas. Longer than it takes to restart that actor after
 * its thread was lost.
 */
const LOOKUP_TIMEOUT_MS = 10_000
/** The delay between two lookups of the actor that holds a node's replicas. */
const RETRY_DELAY_MS = 20

export const availableProxy = behavior(import.meta, {
  name: 'way to copies',
  state: (group: string): State => ({ group, host: undefined }),
  handlers: {
    route: (ctx, key: string, method: string, ...args: unknown[]): void | Promise<void> =>
      forwardToHost(ctx, host => ctx.forward(host, 'route', key, method, ...args)),
    stopKey: (ctx, key: string, drain: boolean): void | Promise<void> =>
      forwardToHost(ctx, host => ctx.forward(host, 'stopKey', key, drain)),
  },
  options: { route: { deadline: Infinity }, stopKey: { deadline: Infinity } },
  supervision: { onFault: 'resume' },
})
declareTraits(availableProxy, { label: 'available group proxy', router: true, internal: true, sessions: true })

function forwardToHost(ctx: Ctx, forward: (host: Ref<Router>) => void): void | Promise<void> {
  const { host } = ctx.state
  if (host === undefined || isGone(ctx, host)) return findHost(ctx).then(() => forwardToHost(ctx, forward))
  forward(host)
  direct(ctx, [host])
}
async function findHost(ctx: Ctx): Promise<void> {
  const { state } = ctx
  const isClosing = closing(ctx)
  const isFound = await retry({ every: RETRY_DELAY_MS, within: LOOKUP_TIMEOUT_MS, signal: ctx.signal }, async () => {
    for (const { id, state: nodeState } of sites(ctx)) {
      if (nodeState === 'suspect') continue
      const found = await findHostOn<Router>(ctx, id, state.group)
      if (found === undefined || isGone(ctx, found)) continue
      state.host = found
      return true
    }
    if (!isClosing()) return false
    ctx.stop() // the proxy may have started after the system stopped all other actors
    throw closingError(state.group)
  })
  if (!isFound)
    throw new InvalidCall(`there is no group '${state.group}' of copies: open it with system.spawn on some node`)
}

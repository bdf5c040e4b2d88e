// Each thread's way to a group of copies: finds the host of its own node, or of another one where this node has none,
// and is passed by from then on.
//
// Invariant: it forwards in the order in which messages have come. Where nobody knows of the group for GIVEN_UP ms, it
// says so to all that waits. In a system that closes it does not wait so long, and that is no fault.
import { after, behavior, type Context, InvalidCall, type Ref, select } from '@troupe/actors'
import { closing, direct, isGone, keepsSessions, type Router, sites } from '@troupe/actors/hosting'
import { closed } from '../sharding/closed.ts'
import { SESSION } from './envelope.ts'
import { HOST, hostOn } from './settings.ts'

interface State {
  readonly group: string
  host: Ref<Router> | undefined
}
type Ctx = Context<State>

/** ms: longer than it takes to start a host again whose thread is lost; and between two looks. */
const [GIVEN_UP, AGAIN] = [10_000, 20]

const NAME = 'way to copies'
export const copyWay = behavior(import.meta, {
  name: NAME,
  state: (group: string): State => ({ group, host: undefined }),
  handlers: {
    route: (ctx, key: string, method: string, ...args: unknown[]): void | Promise<void> =>
      pass(ctx, host => ctx.forward(host, 'route', key, method, ...args)),
    stopKey: (ctx, key: string, drain: boolean): void | Promise<void> =>
      pass(ctx, host => ctx.forward(host, 'stopKey', key, drain)),
  },
  options: { route: { deadline: Infinity }, stopKey: { deadline: Infinity } },
  supervision: { onFault: 'resume' },
})
keepsSessions(NAME, SESSION)

function pass(ctx: Ctx, forward: (host: Ref<Router>) => void): void | Promise<void> {
  const { host } = ctx.state
  if (host === undefined || isGone(ctx, host)) return find(ctx).then(() => pass(ctx, forward))
  forward(host)
  direct(ctx, [host])
}
async function find(ctx: Ctx): Promise<void> {
  const { state } = ctx
  const isClosing = closing(ctx)
  for (let waited = 0; waited < GIVEN_UP; waited += AGAIN) {
    for (const { id, state: is } of sites(ctx)) {
      if (is === 'suspect') continue
      // its behavior is known by its name here: it needs this one to make the refs of its actors
      const found = await ctx.lookup({ name: HOST } as never, hostOn(id, state.group)).catch(() => undefined)
      if (found === undefined || isGone(ctx, found)) continue
      state.host = found
      return
    }
    if (isClosing()) {
      ctx.stop() // it may have begun after all others were told to
      throw closed(state.group)
    }
    await select({ later: after(AGAIN) })
  }
  throw new InvalidCall(`there is no group '${state.group}' of copies: open it with system.spawn on some node`)
}

// Lets `lookup(replicated(behavior), name)` find a replicated actor. Unlike a spawn, it never founds a group.
import type { AnyBehavior, Context } from '@troupe/actors'
import { behaviorNamed, keyed, namesIn } from '@troupe/actors/hosting'
import { hostedActorFinders } from '@troupe/actors/internal'
import { checkGroupExistence } from './group-supervisor.ts'
import { replica } from './replica-actor.ts'
import { CALL, groupProxy } from './replica-client.ts'
import type { GroupSpec } from './replica-spec.ts'

type LookupContext = Pick<Context, 'lookup'>

hostedActorFinders.set('replicated', {
  async find(by: LookupContext, hosted: AnyBehavior, group: string) {
    const names = namesIn(hosted) as Extract<ReturnType<typeof namesIn>, { inner: unknown }>
    const inner = await behaviorNamed(by, names.inner)
    const found = await checkGroupExistence(by, replica(inner, undefined), {
      ...(names.options[0] as GroupSpec),
      group,
    })
    return found === 'exists' ? keyed(by, inner, groupProxy, group).at(CALL) : undefined
  },
  // Looks the replica group's supervisor up by a hand-built name, as wrapping most behaviors as replicas would fail.
  runs: async (by: LookupContext, behavior, group) =>
    (await by.lookup({ name: `warden(replica(${behavior}))` } as never, group)) !== undefined,
})

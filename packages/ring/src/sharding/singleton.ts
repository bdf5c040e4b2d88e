// `singleton(behavior)`: one actor in the whole cluster, behind an ordinary ref.
//
// It is the only key of a sharded group with one shard, which keeps it running (singleton-start.ts). So it moves, and
// is fenced off in a split network, like the actor of any key.
import { type Behavior, type Hosted, InvalidCall, type Ref } from '@troupe/actors'
import { hosted, isHosted, openHosted } from '@troupe/actors/hosting'
import { checkOptions, persistentName } from '@troupe/actors/internal'
import { isAvailable } from '../available/available.ts'
import { openGroup } from './sharded.ts'
import { SINGLETON_KEY } from './singleton-start.ts'

/** The options of `singleton`, beside `init`: the argument for the actor's `state`, required if that takes one. */
export interface SingletonOptions {
  /**
   * The name of the singleton. `system.spawn` with the same name finds the same actor, on all nodes.
   * @default the name of the behavior
   */
  name?: string
}

/**
 * Runs one actor of a behavior in the whole cluster: `const clock = await system.spawn(singleton(nightly))` gives its
 * ref, on each node that says so. The actor starts without a message. It moves when its node leaves, and starts again
 * when it has stopped or its node is lost. For state that survives that, pass `persistent(…)` or `replicated(…)`. The
 * spawn rejects with InvalidCall if the name is in use with another behavior or init.
 */
export function singleton<I extends unknown[], S, H>(
  b: Behavior<I, S, H>,
  ...options: [] extends I
    ? [options?: SingletonOptions & { init?: I[0] }]
    : [options: SingletonOptions & { init: I[0] }]
): Hosted<Ref<Behavior<I, S, H>>> {
  const { name, init } = options[0] ?? {}
  if (typeof b?.name !== 'string' || typeof b.handlers !== 'object')
    throw new InvalidCall('singleton(…): the first argument must be a behavior, made by behavior() or a wrapper')
  if (name !== undefined && (typeof name !== 'string' || name === ''))
    throw new InvalidCall('singleton: the name must be a string that is not empty')
  const group = name ?? persistentName(b) ?? b.name
  const invalid = (why: string): InvalidCall => new InvalidCall(`singleton '${group}': ${why}`)
  checkOptions(`singleton '${group}'`, options[0] ?? {}, ['name', 'init'])
  if (isAvailable(b)) throw invalid('an available actor runs on several nodes at once; spawn available(…) by itself')
  return hosted(async (system, spawned) => {
    if (spawned.name !== undefined || spawned.on !== undefined || spawned.pinned)
      throw invalid(
        'leave out on, pinned and name: it may run on any node, and its name is set by singleton(…, { name })',
      )
    // a host such as `replicated` keeps one actor running by itself, and a shard would only be one more part to lose
    if (isHosted(b)) return await openHosted(system, b, init, name === undefined ? {} : { name })!
    const settings = { group, shards: 1, init, idle: Infinity, table: undefined, isSingleton: true } as const
    return (await openGroup(system, b, settings, name === undefined)).at(SINGLETON_KEY)
  }) as never
}

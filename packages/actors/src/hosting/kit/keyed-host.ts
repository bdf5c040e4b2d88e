// `keyedHost`: makes a host with one actor for each key from a few functions that say where keys run.
//
//   sender ──▶ proxy, until it knows the routers ──▶ router ──▶ the key's actor
//                └── asks ──▶ coordinator, which spawns, replaces and moves the routers
//
// Invariant: no node is special. Each thread that has opened the group, called it or runs one of its routers has a proxy
// with the group's settings, and any of these replaces a lost coordinator.
import type { AnyBehavior } from '../../api/behavior.ts'
import { checkInner } from '../../api/inner-behavior.ts'
import { checkOptions } from '../../client/check-options.ts'
import type { BehaviorValue } from '../../core/behaviors/definition.ts'
import { BehaviorUnavailable, describeValue, InvalidCall } from '../../core/errors.ts'
import { announceGroup, hosted, type Hosted, type Keyed, keyed, maintainIndex, openStoreFor } from '../hosted.ts'
import { checkCanUpgradeOlderNodes } from '../nodes/node-facts.ts'
import { namesIn } from '../recording/recorded.ts'
import { isEqualValue } from '../values.ts'
import { defineCoordinator, nodesForRouters } from './coordinator.ts'
import { type GroupSettings, type KeyedHostBehaviors, type KeyedHost, groupProxyOnThisThread } from './definition.ts'
import { defineProxy } from './proxy.ts'
import { defineRouter } from './router.ts'

/** How long spawning a keyed group waits for its routing actors: long enough to replace those of a lost node. */
const OPEN_DEADLINE_MS = 60_000
const KEYED_HOST_OPTION_RULES = {
  name: 'name',
  routers: 'function',
  routerOf: 'function',
  place: 'function',
  admit: 'function',
  idempotencyKeys: 'boolean',
} as const

/**
 * Declares a host with one actor for each key. Call it at module level: `const host = keyedHost(import.meta, { name,
 * routers })`. Each node that spawns `host(behavior, group, options)` gets the handle of the same group. The options must
 * be sendable, and equal on all nodes. Their `init` is the argument of each actor's `state`. Throws InvalidCall.
 */
export function keyedHost<Options extends object = object>(
  meta: ImportMeta,
  definition: KeyedHost<Options>,
): <B extends AnyBehavior>(
  behavior: B,
  group: string,
  ...options: object extends Options ? [options?: Options & { init?: unknown }] : [Options & { init?: unknown }]
) => Hosted<Keyed<B>> {
  checkOptions('keyedHost', definition, KEYED_HOST_OPTION_RULES)
  if (definition?.name === undefined || definition.routers === undefined)
    throw new InvalidCall('keyedHost: the definition needs a name, and the function routers')
  const parts = { definition } as unknown as KeyedHostBehaviors
  parts.proxy = defineProxy(meta, parts)
  parts.router = defineRouter(meta, parts)
  parts.coordinator = defineCoordinator(meta, parts)
  return (behavior, group, ...[options]) => defineHostedGroup(parts, behavior, group, options ?? {})
}

function defineHostedGroup<B extends AnyBehavior>(
  parts: KeyedHostBehaviors,
  inner: B,
  group: string,
  options: GroupSettings['options'],
): Hosted<Keyed<B>> {
  const { definition } = parts
  checkInner(definition.name, inner as unknown as BehaviorValue, {
    hosted: 'has a host already; pass the behavior itself',
  })
  if (typeof group !== 'string' || group === '' || !group.isWellFormed())
    throw new InvalidCall(`${definition.name}: the second argument is the group's name, not ${describeValue(group)}`)
  const call = `${definition.name} '${group}'`
  const routers = definition.routers(options)
  const isList = Array.isArray(routers) && routers.every(router => typeof router === 'string')
  if (!isList || routers.length === 0 || new Set(routers).size < routers.length)
    throw new InvalidCall(`${call}: routers must return an array of different strings, at least one`)
  const settings: GroupSettings = { group, behavior: inner.name, names: namesIn(inner), routers, options }
  return hosted(async (system, spawned) => {
    if (spawned.name !== undefined || spawned.on !== undefined || spawned.pinned)
      throw new InvalidCall(`${call}: leave out on, pinned and name: the host places and names its actors`)
    checkCanUpgradeOlderNodes(system, inner)
    const nodes = await nodesForRouters(system, parts, settings)
    if (nodes.length === 0) throw new BehaviorUnavailable(`${call}: no node that hosts actors has imported it`)
    for (const router of routers) definition.place?.(router, nodes, options) // a mistake in it rejects this spawn
    await openStoreFor(system, inner, group)
    const running = await groupProxyOnThisThread(system, parts, group)
      .with({ deadline: OPEN_DEADLINE_MS })
      .ask.open(settings)
    if (running.behavior !== inner.name || !isEqualValue(system, running.options, options))
      throw new InvalidCall(`${call}: a group of this name exists, with another behavior or other options`)
    const handle = keyed(system, inner, parts.proxy, group)
    await maintainIndex(system, inner, group, options.init)
    announceGroup(system, handle)
    return handle
  })
}

// Places actors that others depend on, such as a group's supervisor.
//
// Invariant: such an actor does not run on a main thread if any node has worker threads. A program may block its main
// thread for any time, while a blocked worker thread is terminated and replaced.
import type { AnyBehavior } from '../../api/behavior.ts'
import type { Scope } from '../../api/scope.ts'
import { BehaviorUnavailable, NameTaken } from '../../core/errors.ts'
import type { HandleOf } from '../hosted.ts'
import { spawnRoot } from '../recording/recorded.ts'
import { type Site, sites } from '../routing/routing.ts'

const hasWorkerThreads = ({ state, threads }: Site): boolean =>
  state === 'up' && threads.length > 0 && !threads.includes(0)

/**
 * Like `spawnRoot`, but on a worker thread: of this node, or of another node that knows the behavior. If no node has
 * worker threads, the actor runs on this node, unless that has `hosts: false`.
 */
export async function spawnOnWorker<B extends AnyBehavior>(
  by: Pick<Scope, 'lookup'>,
  behavior: B,
  init: unknown,
  name: string,
): Promise<HandleOf<B>> {
  const [localNode, ...others] = sites(by)
  const spawnOn = ({ name: node }: Site): Promise<HandleOf<B>> =>
    spawnRoot(by, behavior, init, { name, on: { node }, pinned: false })
  if (localNode!.hosts === false) return await spawnOnFirst(others, name, spawnOn)
  const remoteNode = hasWorkerThreads(localNode!) ? undefined : others.find(hasWorkerThreads)
  if (remoteNode !== undefined) {
    try {
      return await spawnOn(remoteNode)
    } catch (error) {
      if (error instanceof NameTaken) throw error
    }
  }
  return await spawnRoot(by, behavior, init, { name })
}

/** Spawns on the first node that has the behavior, preferring those with worker threads. */
async function spawnOnFirst<T>(nodes: readonly Site[], name: string, spawnOn: (node: Site) => Promise<T>): Promise<T> {
  const up = nodes.filter(({ state }) => state === 'up')
  let reason = 'no other node is up'
  for (const node of new Set([...up.filter(hasWorkerThreads), ...up])) {
    try {
      return await spawnOn(node)
    } catch (error) {
      if (!(error instanceof BehaviorUnavailable)) throw error
      reason = error.message
    }
  }
  throw new BehaviorUnavailable(`no node can run '${name}' for this one, which has hosts: false: ${reason}`)
}

// Serves the dashboard through a gateway, below a path. It runs on the gateway's thread, with an inspector of its own.
//
// Invariant: the dashboard's own checks of Host, Origin and token apply. The gateway's `identify` and `origins` do not.
import { InvalidCall } from '../core/errors.ts'
import type { HttpAnswer } from '../http/answer.ts'
import { type Guests, guests } from '../http/guests.ts'
import { ClusterInspector } from '../inspect/inspector.ts'
import type { SharedSystem } from '../runtime/threads/shared-system.ts'
import type { ServerSettings } from './options.ts'
import { Routes } from './routes.ts'

/** A place in a gateway. `path` has no leading slash. */
export interface MountPoint {
  readonly guests: Guests
  readonly path: string
}

/** Throws InvalidCall unless `gateway` is one, and has `path` free. */
export function mountPointOf(gateway: object, path: string): MountPoint {
  const all = (gateway as { readonly [guests]?: Guests } | null)?.[guests]
  if (all === undefined) throw new InvalidCall('dashboard: gateway must be the result of gateway()')
  if (!all.isFree(path.slice(1)))
    throw new InvalidCall(`dashboard: the gateway already serves ${path}: give another path`)
  return { guests: all, path: path.slice(1) }
}

/** Starts to serve the dashboard at a place in a gateway. Returns the function that ends that. */
export function mount({ guests: all, path }: MountPoint, shared: SharedSystem, settings: ServerSettings): () => void {
  const inspector = new ClusterInspector(shared, settings.permissions)
  const routes = new Routes(inspector, settings)
  const remove = all.add(path, async (incoming, below, query, closing): Promise<HttpAnswer> => {
    // The page's links are relative, so its address must end in a slash.
    if (below === undefined) return { status: 308, headers: { location: `${path.split('/').at(-1)}/` } }
    return await routes.answer(incoming, below, query, closing)
  })
  return () => {
    remove()
    inspector.close()
  }
}

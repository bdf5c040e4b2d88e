// Opens the paths of a real thread: its connections of its own to threads of other nodes (runtime/paths/README.md).
//
// Invariant: this file is loaded only where a node is to have them. It brings sockets and cryptography of Node.js,
// which take every thread a tenth of its start.
import { randomBytes } from 'node:crypto'
import type { ServedThread } from '../../core/thread/platform.ts'
import { HUB } from '../../core/peers/places.ts'
import { receiveFar } from '../lanes/far-lanes.ts'
import { entryFor } from '../paths/entry.ts'
import { FarMarks } from '../paths/marks.ts'
import { PathMemory } from '../paths/memory.ts'
import { Paths } from '../paths/paths.ts'
import { PathRoads } from '../paths/roads.ts'
import { KEY } from '../paths/stream.ts'
import type { NodePlatform } from './node-platform.ts'
import type { NodeParts } from './system-parts.ts'

/** Gives undefined where the thread has no memory for them. */
export type OpenPaths = (platform: NodePlatform, own: NodeParts, core: ServedThread) => Paths | undefined

export const openPaths: OpenPaths = (platform, { paths, marks: shownMarks, reach }, core) => {
  const shared = paths[platform.seat]
  if (reach === undefined || shared === undefined) return undefined
  const lanes = platform.lanes!
  const memory = new PathMemory(shared)
  memory.clear()
  const { places } = platform.node!
  const marks = new FarMarks(shownMarks)
  const made: Paths = new Paths({
    memory,
    transport: new PathRoads(reach, platform.thread, platform.seat),
    hubs: {
      post: (bytes, length, system) => void lanes.post(HUB, bytes, length, system, true),
      publish() {
        lanes.flush()
        return !lanes.stalledTo(HUB)
      },
    },
    tables: { places, protocols: platform.protocols, methods: platform.methods },
    places: core.places,
    lives: () => platform.lives,
    now: () => platform.now(),
    fenced: to => lanes.fenced || marks.isDown(to),
    // what came while the loop was with its sockets it reads the next time, and then it tells of their ends
    afterSockets: run => void setImmediate(() => setImmediate(() => setImmediate(run))),
    byHub: (bytes, words, start, length) => receiveFar(core, bytes, words, start, length, made),
    wake: () => platform.wake(),
    releaseOf: thread => core.nodes.releaseOf(thread),
    ask: thread => core.calls.ask(thread, 'path', []),
    key: () => randomBytes(KEY).toString('hex'),
    open: () => PathMemory.countOpen(paths),
    after: (ms, run) => {
      const timeout = setTimeout(run, ms).unref()
      return () => clearTimeout(timeout)
    },
    enter: entryFor(marks),
    receive: (bytes, words, start, length, from) => core.inbound.receive(bytes, words, start, length, from),
  })
  return made
}

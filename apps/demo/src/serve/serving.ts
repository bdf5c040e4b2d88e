// `--serve`: an endless throttled replay, and a server that shows the airports through an HTTP API and a page.
//
// Invariants:
// - The page consists of plain files. Its script is TypeScript, whose types are stripped when it is served.
// - Ctrl-C ends the server, and the nodes that the page has started.
import { once } from 'node:events'
import { readFile } from 'node:fs/promises'
import { stripTypeScriptTypes } from 'node:module'
import { join } from 'node:path'
import { createSystem, type Receiver, type Ref, type System, thread } from '@troupe/actors'
import { serve } from '@troupe/actors/http'
import { sharded } from '@troupe/ring'
import { airport } from '../airport.ts'
import { type Options, UsageError } from '../command-line.ts'
import { open } from './doors.ts'
import { Nodes } from '../faults/nodes.ts'
import { namesOf } from '../input/airport-names.ts'
import { replay } from '../replay.ts'
import { openRunways } from '../runways.ts'
import { type Order, tower } from './tower.ts'

/** The replay rate for `--serve`. At this rate, one pass over the flights that come with the demo takes a minute. */
const FLIGHTS_PER_SECOND = 333
const ENDLESS = 1_000_000

/** Serves until Ctrl-C, and rejects if flights are lost. `onListening` is called with the page's URL. */
export async function serving(options: Options & { path: string }, onListening: (url: string) => void): Promise<void> {
  const interrupted = once(process, 'SIGINT')
  await using nodes = new Nodes(options.nodes, options.threads, true, options.over)
  await using system = await createSystem({ threads: options.threads, ...nodes.self })
  await nodes.together(system)
  const locks = await openRunways(system)
  const group = await system.spawn(sharded(airport, { init: locks }))
  const orders = system.channel<Order>({ capacity: 1 })
  const init = { group, orders: orders.sender, nodes: [...nodes.names] }
  const towerRef = await system.spawn(tower, init, { on: thread(0) })
  const api = open(system, group, towerRef)
  const server = await listening({ gateway: api, fetch: pageOf }, options)
  const meet = async (codes: readonly string[]): Promise<void> => {
    const places = await namesOf(codes)
    towerRef.tell.meet(codes.map(code => [code, places.get(code)?.city ?? '']))
  }
  const pace = { perSecond: FLIGHTS_PER_SECOND, meet }
  const plan = { ...options, spelling: options, repeat: ENDLESS, nodes, locks, airports: group, pace }
  const failed = Promise.all([replay(system, plan).done, resizeCluster(system, nodes, orders.receiver, towerRef)])
  failed.catch(() => {}) // both reject when the system closes
  onListening(server.url)
  try {
    await Promise.race([interrupted, failed])
  } finally {
    await server.close()
  }
}

/** Adds and removes nodes as the page requests. The first node is this process, and always stays. */
async function resizeCluster(
  system: System,
  nodes: Nodes,
  orders: Receiver<Order>,
  towerRef: Ref<typeof tower>,
): Promise<void> {
  const names = [...nodes.names]
  let last = names.length
  for await (const order of orders) {
    if (order === 'grow') {
      const joined = await nodes.join(system, `node-${++last}`)
      if (joined === undefined) return // Ctrl-C: the whole demo is about to end
      names.push(joined)
    } else await nodes.leave(names.pop())
    towerRef.tell.changed([...names])
  }
}

async function listening(api: Parameters<typeof serve>[0], { port, host }: Options): ReturnType<typeof serve> {
  try {
    return await serve(api, port, host)
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException
    if (code !== 'EADDRINUSE') throw error
    throw new UsageError(`port ${port} is taken; choose another one with --port`, { cause: error })
  }
}

const folder = join(import.meta.dirname, '../../page')
const files: Record<string, readonly [file: string, type: string]> = {
  '/': ['index.html', 'text/html; charset=utf-8'],
  '/page.css': ['page.css', 'text/css'],
  '/page.js': ['page.ts', 'text/javascript'],
}
async function pageOf(request: Request): Promise<Response> {
  const [file, type] = files[new URL(request.url).pathname] ?? []
  if (file === undefined) return new Response('Nothing is here\n', { status: 404 })
  const text = await readFile(join(folder, file), 'utf8')
  const body = file.endsWith('.ts') ? stripTypeScriptTypes(text) : text
  return new Response(body, { headers: { 'content-type': type!, 'cache-control': 'no-cache' } })
}

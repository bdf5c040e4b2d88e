// Liveness and readiness, as an orchestrator or a load balancer asks for them.
//
// Invariants:
// - Liveness fails only where a restart helps. Nodes that lack a majority or their database stay alive.
// - An answer names no address and no error, as anybody may ask.
import type { ListenOptions, Server } from 'node:net'
import type { Health } from '../cluster/cluster.ts'

interface CheckAnswer {
  readonly status: number
  readonly headers: Record<string, string>
  readonly body: string
}

const CHECKS = ['ready', 'alive', 'caught-up']

/** Answers one of CHECKS. Any other name is not found. */
export function answerCheck(name: string, health: Health): CheckAnswer {
  const headers = { 'content-type': 'text/plain', 'cache-control': 'no-store' }
  if (!CHECKS.includes(name)) return { status: 404, headers, body: `the checks are ${CHECKS.join(', ')}\n` }
  const problem = problemOf(health, name)
  return { status: problem === undefined ? 200 : 503, headers, body: `${problem ?? name}\n` }
}

function problemOf({ member, majority, leaving, store, replicas }: Health, check: string): string | undefined {
  if (!member && !leaving) return 'expelled'
  if (check === 'alive') return undefined
  if (leaving) return 'leaving'
  if (!majority) return 'no majority'
  if (store?.state === 'down') return 'the store is down'
  return check === 'caught-up' && replicas?.caughtUp === false ? 'replicas are catching up' : undefined
}

/** Serves `/ready`, `/alive` and `/caught-up`. The server keeps no process alive. */
export function serveChecks(at: number | ListenOptions, health: () => Health): Server {
  // Loaded here, so that other programs start without node:http.
  const server = process.getBuiltinModule('node:http').createServer(({ url }, response) => {
    const { status, headers, body } = answerCheck(url!.split('?', 1)[0]!.slice(1), health())
    response.writeHead(status, { ...headers, connection: 'close' }).end(body)
  })
  server.on('connection', socket => socket.unref())
  return server.listen(typeof at === 'number' ? { port: at } : at).unref()
}

// An inspector that goes on with another node's dashboard when its own stops answering.
//
// Invariants:
// - An action is sent once. It may have taken effect although no answer came.
// - The first request goes to a dashboard that has just answered, if there is a choice. A frozen process still accepts
//   connections, and would hold the request until its timeout.
// - A request tries each dashboard once at most, and a followed log repeats no line.
import { InspectError, type Inspector, type LogLine, type LogOptions } from '../inspect/api.ts'
import { identityOfLine } from '../inspect/format.ts'
import type { RunningDashboard } from '../dashboard/running.ts'

/** More than a dashboard sends as its recent lines. */
const MAX_REMEMBERED_LINES = 1_000
const PING_TIMEOUT_MS = 1_500

/** `peers` lists the dashboards that run now and can stand for `first`, the best first. */
export function withFailover(
  first: RunningDashboard,
  peers: () => readonly RunningDashboard[],
  connect: (dashboard: RunningDashboard) => Inspector,
  answers: (dashboard: RunningDashboard) => Promise<boolean> = answersPing,
): Inspector {
  let current = first
  let choice: Promise<void> | undefined

  async function choose(): Promise<void> {
    const others = peers().filter(peer => peer.system !== first.system && allowsAsMuch(peer, first))
    if (others.length === 0) return
    for (const dashboard of [first, ...others]) if (await answers(dashboard)) return void (current = dashboard)
  }
  const chosen = (): Promise<void> => (choice ??= choose())

  /** Chooses a dashboard that this request has not tried, or throws the error. */
  function failOver(error: unknown, tried: ReadonlySet<string>): void {
    const isLost = error instanceof InspectError && error.code === 'unreachable'
    const next = isLost ? peers().find(({ system }) => !tried.has(system)) : undefined
    if (next === undefined) throw error
    current = next
  }

  const view: Inspector['view'] = async (name, ...query) => {
    await chosen()
    for (const tried = new Set<string>(); ;)
      try {
        tried.add(current.system)
        return await connect(current).view(name, ...query)
      } catch (error) {
        failOver(error, tried)
      }
  }

  async function* logs(options?: LogOptions): AsyncGenerator<LogLine, void, undefined> {
    await chosen()
    const shown: LogLine[] = []
    for (const tried = new Set<string>(); ;)
      try {
        tried.add(current.system)
        const repeated = new Set(shown.map(identityOfLine))
        for await (const line of connect(current).logs(options)) {
          if (repeated.has(identityOfLine(line))) continue
          if (shown.push(line) > MAX_REMEMBERED_LINES) shown.shift()
          yield line
        }
        return
      } catch (error) {
        failOver(error, tried)
      }
  }

  return { view, logs, act: (name, input) => chosen().then(() => connect(current).act(name, input)) }
}

/** Any response counts, so the request needs no token. */
function answersPing({ url }: RunningDashboard): Promise<boolean> {
  return fetch(url, { method: 'HEAD', redirect: 'manual', signal: AbortSignal.timeout(PING_TIMEOUT_MS) }).then(
    () => true,
    () => false,
  )
}
const allowsAsMuch = (one: RunningDashboard, other: RunningDashboard): boolean =>
  (one.allowsActions || !other.allowsActions) && (one.allowsState || !other.allowsState)

// An inspector that goes on with another node's dashboard when its own stops answering.
//
// Invariants:
// - An action is sent once. It may have taken effect although no answer came.
// - A request tries each dashboard once at most, and a followed log repeats no line.
import { InspectError, type Inspector, type LogLine, type LogOptions } from '../inspect/api.ts'
import type { RunningDashboard } from '../inspect/running.ts'

/** More than a dashboard sends as its recent lines. */
const MAX_REMEMBERED_LINES = 1_000

/** `peers` lists the dashboards that run now and can stand for `first`, the best first. */
export function withFailover(
  first: RunningDashboard,
  peers: () => readonly RunningDashboard[],
  connect: (dashboard: RunningDashboard) => Inspector,
): Inspector {
  let current = first

  /** Chooses a dashboard that this request has not tried, or throws the error. */
  function failOver(error: unknown, tried: ReadonlySet<string>): void {
    const isLost = error instanceof InspectError && error.code === 'unreachable'
    const next = isLost ? peers().find(({ system }) => !tried.has(system)) : undefined
    if (next === undefined) throw error
    current = next
  }

  const view: Inspector['view'] = async (name, ...query) => {
    for (const tried = new Set<string>(); ;)
      try {
        tried.add(current.system)
        return await connect(current).view(name, ...query)
      } catch (error) {
        failOver(error, tried)
      }
  }

  async function* logs(options?: LogOptions): AsyncGenerator<LogLine, void, undefined> {
    const shown: LogLine[] = []
    for (const tried = new Set<string>(); ;)
      try {
        tried.add(current.system)
        const repeated = new Set(shown.map(keyOf))
        for await (const line of connect(current).logs(options)) {
          if (repeated.has(keyOf(line))) continue
          if (shown.push(line) > MAX_REMEMBERED_LINES) shown.shift()
          yield line
        }
        return
      } catch (error) {
        failOver(error, tried)
      }
  }

  return { view, logs, act: (name, input) => connect(current).act(name, input) }
}

const keyOf = ({ at, node, actor, text }: LogLine): string => JSON.stringify([at, node, actor?.label, text])

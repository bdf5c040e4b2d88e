// Chooses the dashboard that a command talks to: the one at a URL, or one that this user runs on this machine. Pure.
//
// Invariants:
// - The token of a local dashboard goes only to that dashboard's own URL.
// - The command never guesses between two systems, as an action on the wrong one cannot be taken back.
import { sep } from 'node:path'
import type { ConnectOptions } from '../inspect/client.ts'
import type { RunningDashboard } from '../dashboard/running.ts'
import { CommandError, EXIT } from './command.ts'

/** What the user has said about the dashboard, by options or in the environment. */
export interface Wanted {
  readonly url: string | undefined
  readonly token: string | undefined
  readonly pid: number | undefined
  readonly cwd: string
  /** Whether this node can carry out the command. */
  readonly worksOn: (node: string) => boolean
}

export function locate({ url, token, pid, cwd, worksOn }: Wanted, all: readonly RunningDashboard[]): ConnectOptions {
  if (url !== undefined) return atUrl(url, token, all)
  const running = all.filter(dashboard => pid === undefined || dashboard.pid === pid)
  if (running.length === 0 && pid !== undefined)
    throw new CommandError(EXIT.unreachable, `process ${pid} runs no dashboard of yours; \`troupe systems\` lists them`)
  if (running.length === 0) {
    const advice = "Call `await dashboard(system)` from '@troupe/actors/dashboard' in your program, or pass --url."
    throw new CommandError(EXIT.unreachable, `no system of yours has a dashboard on this machine.\n${advice}`)
  }
  const inThisProject = running.filter(dashboard => `${cwd}${sep}`.startsWith(`${dashboard.cwd}${sep}`))
  const candidates = (inThisProject.length > 0 ? inThisProject : running).toSorted(
    (a, b) => meritOf(b, worksOn) - meritOf(a, worksOn),
  )
  const systems = Array.from(Map.groupBy(candidates, ({ system }) => system).values(), ([first]) => first!)
  if (isOneCluster(systems)) return systems[0]!
  const pidsDiffer = new Set(systems.map(one => one.pid)).size === systems.length
  const choices = systems.map(
    one => `${pidsDiffer ? `--pid ${one.pid}` : `--url ${one.url}`}  ${one.program}, node ${one.node}`,
  )
  throw new CommandError(EXIT.usage, `several systems are running. Choose one:\n${choices.join('\n')}`)
}

/** Lists the dashboards of the same cluster that can carry out the command, the best first. */
export function peersOf(
  first: RunningDashboard,
  { worksOn }: Wanted,
  all: readonly RunningDashboard[],
): RunningDashboard[] {
  const isPeer = ({ node, cluster, cwd }: RunningDashboard): boolean =>
    node !== 'local' && first.node !== 'local' && cluster === first.cluster && cwd === first.cwd && worksOn(node)
  return all.filter(isPeer).toSorted((a, b) => meritOf(b, worksOn) - meritOf(a, worksOn))
}

/** Of several dashboards of one cluster, the command takes one that can carry it out, and allows the most. */
const meritOf = ({ node, allowsActions, allowsState }: RunningDashboard, worksOn: Wanted['worksOn']): number =>
  4 * Number(worksOn(node)) + 2 * Number(allowsActions) + Number(allowsState)

function atUrl(text: string, token: string | undefined, running: readonly RunningDashboard[]): ConnectOptions {
  const url = URL.parse(text)
  // The text is not repeated, as it may hold the token.
  if (url === null || !/^https?:$/.test(url.protocol))
    throw new CommandError(EXIT.usage, 'the URL must begin with http:// or https://')
  const inLink = new URLSearchParams(url.hash.slice(1)).get('token')
  const local = running.find(dashboard => withoutFragment(new URL(dashboard.url)) === withoutFragment(url))
  const secret = inLink ?? token ?? local?.token
  if (secret === undefined)
    throw new CommandError(EXIT.usage, 'a dashboard at a URL needs its token: set TROUPE_TOKEN, or pass --token')
  return { url, token: secret }
}
const withoutFragment = ({ origin, pathname }: URL): string => origin + pathname.replace(/\/$/, '')

/** Different nodes with one cluster name, started in one folder, are one cluster. Any of them answers for all. */
function isOneCluster(dashboards: readonly RunningDashboard[]): boolean {
  if (dashboards.length === 1) return true
  const [{ cluster, cwd }] = dashboards as [RunningDashboard]
  const nodes = new Set(dashboards.map(({ node }) => node))
  return (
    nodes.size === dashboards.length &&
    !nodes.has('local') &&
    dashboards.every(one => one.cluster === cluster && one.cwd === cwd)
  )
}

// The commands that show a cluster as a whole: `problems`, `nodes` and `systems`.
//
// Invariant: each problem names the command that shows it in full, and the one that mends it if there is a usual one.
import type { NodeRow, NodesView, Problem, ThreadRow } from '../inspect/api.ts'
import {
  amount,
  bytes,
  count,
  duration,
  lastErrorOf,
  percent,
  relative,
  threadName,
  troupeVersion,
} from '../inspect/format.ts'
import { runningDashboards } from '../dashboard/running.ts'
import { type Cell, styled } from './cell.ts'
import { figureColumn, noteColumn, optional, textColumn } from './columns.ts'
import { type Command, EXIT } from './command.ts'
import type { Screen } from './screen.ts'
import { positionals, quoted, targetArguments } from './target.ts'

/** The room of a problem's severity. */
const MARGIN = ' '.repeat(9)

export const problems: Command = {
  name: 'problems',
  summary: 'what needs attention (then the exit code is 1)',
  async run(call) {
    const view = await call.inspector().view('problems')
    const code = call.output.view(view, screen => {
      if (view.problems.length === 0) screen.none('No problems.')
      for (const problem of view.problems) {
        drawProblem(screen.gap(), problem)
        if (problem.advice !== null) screen.paragraph([MARGIN, problem.advice], MARGIN.length)
        const [see, mend] = commandsFor(problem)
        screen.line(MARGIN, styled('dim', 'see   '), `troupe ${see}`)
        if (mend !== undefined) screen.line(MARGIN, styled('dim', 'fix   '), `troupe ${mend}`)
      }
    })
    return view.problems.length > 0 ? EXIT.failed : code
  },
}
export function drawProblem(screen: Screen, { severity, text }: Problem): void {
  screen.paragraph(
    [styled(severity === 'error' ? 'red' : 'yellow', severity.padEnd(MARGIN.length)), text],
    MARGIN.length,
  )
}

function commandsFor({ kind, severity, subject }: Problem): [see: string, mend?: string] {
  switch (subject.kind) {
    case 'node':
      if (kind === 'missing-replicas') return ['nodes', `decommission ${positionals(subject.node)}`]
      // A node that is down already is only a warning.
      return kind === 'silent-node' && severity === 'error' ? ['nodes', `down ${positionals(subject.node)}`] : ['nodes']
    case 'actor': {
      const target = targetArguments(subject.target)
      // What mends a hot actor depends on its callers, which `inspect` shows. A backlog may clear by itself.
      const mayBeWorking = kind === 'hot-actor' || (kind === 'full-mailbox' && severity === 'warning')
      return mayBeWorking ? [`inspect ${target}`] : [`inspect ${target}`, `end ${target}`]
    }
    case 'group':
      if (subject.group === '') return ['groups']
      return [subject.isStored ? `keys ${positionals(subject.group)}` : `groups --search=${quoted(subject.group)}`]
    case 'lock':
      return [`locks --search=${quoted(subject.lock)}`, `break-lock ${positionals(subject.server, subject.lock)}`]
    case 'run':
      return commandsForRuns({ kind, severity }, subject)
    case 'message':
      return [`inspect ${targetArguments(subject)}`, `retry ${targetArguments(subject, subject.name)}`]
    case 'reader':
      return ['readers']
  }
}

function commandsForRuns(
  { kind, severity }: Pick<Problem, 'kind' | 'severity'>,
  subject: Problem['subject'] & { kind: 'run' },
): [string, string?] {
  const { group, list } = subject
  const options = Object.entries(list ?? {}).map(([option, value]) => `--${option} ${quoted(value)}`)
  const runs = list === undefined ? targetArguments(subject) : [...options, positionals(group)].join(' ')
  const verb = kind === 'stuck-run' && list === undefined ? 'resume' : 'retry'
  // A warning, as of a declined card, may need no retry.
  return severity === 'error' ? [`runs ${runs}`, `${verb} ${runs}`] : [`runs ${runs}`]
}

export const nodes: Command = {
  name: 'nodes',
  summary: 'nodes, threads, links to NATS and the store',
  async run(call) {
    const view = await call.inspector().view('nodes')
    return call.output.view(view, screen => {
      if (!view.majority) screen.line(styled('red', 'The node that answers reaches no majority.')).gap()
      screen.table(view.nodes, [
        textColumn('node', row => row.node),
        textColumn('state', stateOf),
        textColumn('votes', row => (row.votes ? 'yes' : 'no')),
        optional(textColumn('zone', row => row.zone)),
        optional(textColumn('troupe', row => troupeVersion(row.release))),
        optional(textColumn('host', ({ process }) => process?.host ?? '')),
        optional(figureColumn('pid', ({ process }) => (process === null ? '' : String(process.pid)))),
        figureColumn('uptime', ({ process }) => (process === null ? '' : duration(view.at - process.startedAt))),
        figureColumn('memory', ({ process }) => (process === null ? '' : bytes(process.rss))),
        noteColumn('why', row => (row.state === 'up' ? '' : row.why)),
      ])
      drawThreads(screen.gap(), threadsOf(view))
      drawLinks(screen, view)
    })
  },
}
const stateOf = ({ state }: NodeRow): Cell =>
  styled(state === 'up' ? 'green' : state === 'down' || state === 'suspect' ? 'red' : 'yellow', state)

export type PlacedThread = ThreadRow & Pick<NodeRow, 'node'>
export const threadsOf = (view: NodesView): PlacedThread[] =>
  view.nodes.flatMap(({ node, threads }) => threads.map(thread => ({ node, ...thread })))

export function drawThreads(screen: Screen, threads: readonly PlacedThread[]): void {
  screen.table(threads, [
    textColumn('node', row => row.node),
    textColumn('thread', row => threadName(row.thread)),
    figureColumn('load', row => percent(row.busy)),
    figureColumn('heap', row => percent(row.heap)),
    optional(figureColumn('actors', row => count(row.actors))),
    figureColumn('turns/s', row => amount(row.turnsPerSecond)),
    noteColumn('blocked', row => styled('red', blockageOf(row))),
  ])
}
function blockageOf({ blocked }: ThreadRow): string {
  if (blocked === null) return ''
  const { ms, actor, handler } = blocked
  return `for ${duration(ms)}${handler === null ? '' : ` in ${handler}`}${actor === null ? '' : ` of ${actor}`}`
}

function drawLinks(screen: Screen, view: NodesView): void {
  const links = view.nodes.flatMap(({ node, links: ofNode }) => ofNode.map(link => ({ node, ...link })))
  screen.tableIfAny(links, [
    textColumn('node', row => row.node),
    textColumn('link', row => row.kind),
    textColumn('state', row => (row.up ? styled('green', 'up') : styled('red', 'down'))),
    textColumn('location', row => row.location),
    noteColumn('last error', row => lastErrorOf(row, view.at) ?? ''),
  ])
}

export const systems: Command = {
  name: 'systems',
  summary: 'your systems with a dashboard on this machine',
  options: { links: { help: 'also show the links to their pages, with the tokens' } },
  async run(call) {
    const running = runningDashboards().map(({ token, ...dashboard }) => {
      const [url] = dashboard.url.split('#')
      return { ...dashboard, url: call.flag('links') ? `${url}#token=${encodeURIComponent(token)}` : url! }
    })
    call.output.write(running, screen => {
      if (running.length === 0) screen.line('No system of yours has a dashboard on this machine.')
      for (const { pid, cluster, node, program, startedAt, url, allowsActions, allowsState } of running)
        screen.gap().fields({
          pid: String(pid),
          cluster: cluster || null,
          node,
          program,
          started: relative(startedAt, Date.now()),
          allows: ['views', ...(allowsState ? ['state'] : []), ...(allowsActions ? ['actions'] : [])].join(', '),
          page: url,
        })
    })
    return EXIT.ok
  },
}

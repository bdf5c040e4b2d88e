// The command `top`: problems, threads and the busiest actors on one screen, which a terminal redraws each second.
//
// Invariants:
// - The terminal is left as it was found, however the command ends.
// - Once the screen is up, a dashboard that stops answering is shown as such, and asked again.
import {
  type ActorsView,
  describeUnanswered,
  InspectError,
  type Inspector,
  type NodesView,
  type ProblemsView,
  type View,
} from '../inspect/api.ts'
import { describeMembers } from '../inspect/format.ts'
import { BY_OPTION, drawActors, type Ranking, rankingOf, RANKINGS } from './actor-views.ts'
import { drawProblem, drawThreads } from './cluster-views.ts'
import { type Command, EXIT } from './command.ts'
import type { Output } from './output.ts'
import { Screen, styled } from './screen.ts'

const REFRESH_MS = 1_000
const MAX_SHOWN_PROBLEMS = 5
/** The number of actors in a single print, and the most on a live screen. */
const PRINTED_ACTORS = 15
const LIVE_ACTORS = 100

/** Switches to the alternate screen, hides the cursor, and cuts long lines instead of wrapping them; and back. */
const ENTER = '\x1b[?1049h\x1b[?25l\x1b[?7l'
const LEAVE = '\x1b[?7h\x1b[?25h\x1b[?1049l'
const CTRL_C = '\x03'

interface Overview
  extends View, Pick<ProblemsView, 'problems'>, Pick<NodesView, 'majority' | 'nodes'>, Pick<ActorsView, 'actors'> {}

export const top: Command = {
  name: 'top',
  summary: 'problems, threads and busy actors, live',
  options: { by: BY_OPTION, once: { help: 'print once, as it does into a pipe' } },
  async run(call) {
    const { output } = call
    const by = rankingOf(call)
    const isLive = output.terminal.stdout.isTTY === true && !output.isJson && !call.flag('once')
    const first = await overviewOf(call.inspector(), by, isLive ? LIVE_ACTORS : PRINTED_ACTORS)
    if (!isLive) return output.view(first, screen => drawOverview(screen, first))
    await showLive(output, call.inspector(), first, by)
    return EXIT.ok
  },
}

async function overviewOf(inspector: Inspector, by: Ranking, limit: number): Promise<Overview> {
  const views = await Promise.all([
    inspector.view('problems'),
    inspector.view('nodes'),
    inspector.view('actors', { by, limit }),
  ])
  const [{ problems }, { at, majority, nodes }, { actors }] = views
  const unanswered = new Map(
    views.flatMap(view => view.unanswered).map(silent => [`${silent.thread} ${silent.node}`, silent]),
  )
  return { at, unanswered: [...unanswered.values()], problems, majority, nodes, actors }
}

function drawOverview(screen: Screen, overview: Overview): void {
  const { problems, nodes, unanswered } = overview
  const isHealthy = problems.length === 0 && unanswered.length === 0
  screen.line(styled('bold', describeMembers(nodes)), isHealthy ? ', no problems' : '')
  for (const problem of problems.slice(0, MAX_SHOWN_PROBLEMS)) drawProblem(screen, problem)
  if (problems.length > MAX_SHOWN_PROBLEMS)
    screen.line(styled('dim', `\`troupe problems\` lists all ${problems.length}.`))
  drawThreads(screen.gap(), overview)
  drawActors(screen.gap(), overview.actors)
}

/** Redraws until the user quits. The first letter of a ranking chooses it. */
async function showLive(output: Output, inspector: Inspector, first: Overview, firstBy: Ranking): Promise<void> {
  const { stdin, stdout } = output.terminal
  const ended = Promise.withResolvers<void>()
  let [overview, by, failure, isEnded] = [first, firstBy, '', false]
  let timer: NodeJS.Timeout | undefined

  const draw = (): void => drawLive(output, overview, by, failure)
  const quit = (): void => ended.resolve()
  async function refresh(): Promise<void> {
    try {
      overview = await overviewOf(inspector, by, LIVE_ACTORS)
      failure = ''
    } catch (error) {
      if (!(error instanceof InspectError)) return ended.reject(error)
      failure = error.message
    }
    if (isEnded) return
    draw()
    timer = setTimeout(() => void refresh(), REFRESH_MS)
  }
  function onKeys(data: Buffer | string): void {
    const keys = String(data)
    if (keys.includes('q') || keys.includes(CTRL_C)) return quit()
    by = RANKINGS.find(ranking => ranking[0] === keys) ?? by
    draw()
  }

  stdin.setRawMode?.(true)
  stdin.on('data', onKeys)
  stdout.on('resize', draw).write(ENTER)
  process.once('SIGINT', quit).once('SIGTERM', quit)
  try {
    draw()
    timer = setTimeout(() => void refresh(), REFRESH_MS)
    await ended.promise
  } finally {
    isEnded = true
    clearTimeout(timer)
    process.off('SIGINT', quit).off('SIGTERM', quit)
    stdout.off('resize', draw).write(LEAVE)
    stdin.off('data', onKeys).pause().setRawMode?.(false)
  }
}

function drawLive(output: Output, overview: Overview, by: Ranking, failure: string): void {
  const { stdout } = output.terminal
  const screen = new Screen({ ...output.display, cutsLines: true }, overview.unanswered.length === 0)
  const choices = RANKINGS.map(one => (one === by ? styled('bold', `[${one}] `) : styled('dim', `${one} `)))
  screen.line(styled('dim', 'Rank by '), ...choices, styled('dim', '(b, c, m, t). Quit with q.'))
  if (failure !== '') screen.line(styled('red', `These figures are old: ${failure}`))
  for (const silent of overview.unanswered) screen.line(styled('yellow', describeUnanswered(silent)))
  drawOverview(screen.gap(), overview)
  // Clearing the screen would flicker, so each line is erased by itself. That comes before its text: after a full line
  // the cursor stays on the last character, and would erase it.
  const rows = Array.from({ length: stdout.rows || screen.lines.length }, (_, at) => `\x1b[K${screen.lines[at] ?? ''}`)
  stdout.write(`\x1b[H${rows.join('\r\n')}`)
}

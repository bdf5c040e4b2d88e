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
import { allUnanswered, count, describeMembers } from '../inspect/format.ts'
import { BY_OPTION, drawActors, type Ranking, rankingOf, RANKINGS } from './actor-views.ts'
import { styled } from './cell.ts'
import { drawProblem, drawThreads, threadsOf } from './cluster-views.ts'
import { type Command, EXIT } from './command.ts'
import type { Output } from './output.ts'
import { Screen } from './screen.ts'

const REFRESH_MS = 1_000
const MAX_SHOWN_PROBLEMS = 5
/** The number of actors in a single print, and the most on a live screen. */
const PRINTED_ACTORS = 15
const LIVE_ACTORS = 100
/** The titles of the two tables, and the empty line above each. */
const FRAME_LINES = 4

/** Switches to the alternate screen, hides the cursor, and cuts long lines instead of wrapping them; and back. */
const ENTER = '\x1b[?1049h\x1b[?25l\x1b[?7l'
const LEAVE = '\x1b[?7h\x1b[?25h\x1b[?1049l'
const CTRL_C = '\x03'
const CTRL_Z = '\x1a'

interface Overview
  extends View, Pick<ProblemsView, 'problems'>, Pick<NodesView, 'majority' | 'nodes'>, Pick<ActorsView, 'actors'> {}

export const top: Command = {
  name: 'top',
  summary: 'problems, threads and busy actors, live',
  options: { by: BY_OPTION, once: { help: 'print once, as it does into a pipe' } },
  async run(call) {
    const { output } = call
    const { env, stdout } = output.terminal
    const by = rankingOf(call)
    const isLive = stdout.isTTY === true && env['TERM'] !== 'dumb' && !output.isJson && !call.flag('once')
    const first = await overviewOf(call.inspector(), by, isLive ? LIVE_ACTORS : PRINTED_ACTORS)
    if (!isLive) return output.view(first, screen => drawOverview(screen, first, by))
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
  return { at, unanswered: allUnanswered(...views), problems, majority, nodes, actors }
}

/** On a screen of `height` lines, the threads leave the actors half of what the problems leave. */
function drawOverview(screen: Screen, overview: Overview, by: Ranking, height = Infinity): void {
  const { problems, nodes } = overview
  const isHealthy = problems.length === 0 && screen.isComplete
  screen.line(styled('bold', describeMembers(nodes)), isHealthy ? ', no problems' : '')
  for (const problem of problems.slice(0, MAX_SHOWN_PROBLEMS)) drawProblem(screen, problem)
  if (problems.length > MAX_SHOWN_PROBLEMS)
    screen.line(styled('dim', `\`troupe problems\` lists all ${problems.length}.`))
  const rows = height - screen.lines.length - FRAME_LINES
  drawBusiestThreads(screen.gap(), overview, Math.max(2, Math.floor(rows / 2), rows - overview.actors.length))
  screen.gap()
  // Rows below the screen must not decide which columns it has.
  drawActors(screen, overview.actors.slice(0, Math.max(1, height - screen.lines.length - 1)), by)
}
function drawBusiestThreads(screen: Screen, view: NodesView, maxLines: number): void {
  const threads = threadsOf(view)
  if (threads.length <= maxLines) return drawThreads(screen, threads)
  const busiest = threads
    .toSorted((a, b) => (b.blocked?.ms ?? 0) - (a.blocked?.ms ?? 0) || b.busy - a.busy)
    .slice(0, maxLines - 1)
  drawThreads(screen, busiest)
  screen.line(styled('dim', `The busiest of ${count(threads.length)} threads. \`troupe nodes\` lists all.`))
}

/** Redraws until the user quits. The first letter of a ranking chooses it. */
async function showLive(output: Output, inspector: Inspector, first: Overview, firstBy: Ranking): Promise<void> {
  const { stdin, stdout } = output.terminal
  const ended = Promise.withResolvers<void>()
  let [overview, shownBy, wantedBy, failure, isEnded] = [first, firstBy, firstBy, '', false]
  /** Undefined while a request is under way. */
  let timer: NodeJS.Timeout | undefined

  const draw = (): void => drawLive(output, overview, shownBy, failure)
  const quit = (): void => ended.resolve()
  async function refresh(): Promise<void> {
    const by = wantedBy
    clearTimeout(timer)
    timer = undefined
    try {
      overview = await overviewOf(inspector, by, LIVE_ACTORS)
      shownBy = by
      failure = ''
    } catch (error) {
      if (!(error instanceof InspectError)) return ended.reject(error)
      failure = error.message
    }
    if (isEnded) return
    draw()
    timer = setTimeout(() => void refresh(), by === wantedBy ? REFRESH_MS : 0)
  }
  /** In raw mode the terminal sends no signal, so this stops the job as it would. The call returns after `fg`. */
  function suspend(): void {
    stdout.write(LEAVE)
    stdin.setRawMode?.(false)
    process.kill(0, 'SIGTSTP')
    stdin.setRawMode?.(true)
    stdout.write(ENTER)
    draw()
  }
  function onKeys(data: Buffer | string): void {
    const keys = String(data)
    if (keys.includes('q') || keys.includes(CTRL_C)) return quit()
    if (keys.includes(CTRL_Z) && process.platform !== 'win32') return suspend()
    wantedBy = RANKINGS.find(ranking => ranking[0] === keys) ?? wantedBy
    if (wantedBy !== shownBy && timer !== undefined) void refresh()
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
  const isCurrent = failure === '' && overview.unanswered.length === 0
  const screen = new Screen({ ...output.display, cutsLines: true }, isCurrent)
  const choices = RANKINGS.map(one => (one === by ? styled('bold', ` [${one}]`) : styled('dim', ` ${one}`)))
  screen.line(styled('dim', 'Quit: q. Rank:'), ...choices, styled('dim', ' (press b, c, m or t)'))
  if (failure !== '') screen.line(styled('red', `These figures are old: ${failure}`))
  if (overview.unanswered.length > 0)
    screen.line(styled('yellow', `Incomplete: ${overview.unanswered.map(describeUnanswered).join('; ')}`))
  drawOverview(screen.gap(), overview, by, stdout.rows || Infinity)
  // Clearing the screen would flicker, so each line is erased by itself. That comes before its text: after a full line
  // the cursor stays on the last character, and would erase it.
  const rows = Array.from({ length: stdout.rows || screen.lines.length }, (_, at) => `\x1b[K${screen.lines[at] ?? ''}`)
  stdout.write(`\x1b[H${rows.join('\r\n')}`)
}

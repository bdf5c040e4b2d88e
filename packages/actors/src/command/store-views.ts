// The commands that show what is stored: `keys`, `messages`, `runs`, and `readers` of durable events.
//
// Invariant: none of them wakes a key.
import type {
  KeyRow,
  KeyTarget,
  MessageRow,
  RunDetail,
  RunsView,
  SearchedView,
  StepRow,
  StoredView,
  ViewQuery,
} from '../inspect/api.ts'
import { count, duration, labelOf, relative, timeOfStep } from '../inspect/format.ts'
import { type Cell, type Style, styled } from './cell.ts'
import { type Column, figureColumn, noteColumn, optional, textColumn } from './columns.ts'
import { type Command, CommandError, defined, EXIT, type ExitCode, type Invocation } from './command.ts'
import { drawNext, FILTER_OPTIONS, filterOf, PAGE_OPTIONS, pageQuery } from './lists.ts'
import type { Screen } from './screen.ts'
import { KEY_OPTION, targetOf } from './target.ts'
import { valueOf } from './value-text.ts'

const STYLE_OF_STATUS: ReadonlyMap<string, Style> = new Map([
  ['stuck', 'red'],
  ['failed', 'red'],
  ['running', 'green'],
])
const statusCell = (text: string): Cell => styled(STYLE_OF_STATUS.get(text), text)

/** Reads an optional first argument that is a group, or one of its keys. */
function scopeOf(call: Invocation): Partial<KeyTarget> {
  if (call.args.length === 0) return {}
  const target = targetOf(call)
  return 'actor' in target ? { group: target.actor } : target
}

/** Throws if the store knows no such group, so that a typo does not pass for an empty list. */
async function checkGroup(
  call: Invocation,
  group: string | undefined,
  replicated: readonly string[] = [],
): Promise<void> {
  if (group === undefined) return
  const { groups, unanswered } = await call.inspector().view('stored')
  const names = groups.map(row => row.group)
  if (names.includes(group) || unanswered.length > 0) return
  const others = names.length === 0 ? '' : `; it has ${names.join(', ')}`
  const hint = replicated.length === 0 ? '' : `. The replicated groups are '${replicated.join("', '")}'`
  throw new CommandError(EXIT.failed, `the store has nothing of '${group}'${others}${hint}`)
}

/** Shows a list, and says if its search may have missed keys. */
function showList(call: Invocation, view: SearchedView, draw: (screen: Screen) => void): ExitCode {
  const code = call.output.view(view, draw)
  if (!view.incomplete) return code
  call.output.remark(`some may be missing: ${view.incomplete}`)
  return EXIT.incomplete
}

function fieldColumns(rows: readonly KeyRow[]): Column<KeyRow>[] {
  const names = new Set(rows.flatMap(row => Object.keys(row.fields ?? {})))
  return Array.from(names, name => textColumn(name, row => row.fields?.[name] ?? ''))
}

export const keys: Command = {
  name: 'keys',
  takes: ['[GROUP]'],
  summary: 'persistent or replicated groups, or their keys',
  options: { ...FILTER_OPTIONS, ...PAGE_OPTIONS },
  async run(call) {
    const [group] = call.args
    if (group === undefined) {
      if (call.text('where') !== undefined) throw new CommandError(EXIT.usage, 'name the group that is to be searched')
      const [stored, { shardedGroups }] = await Promise.all([
        call.inspector().view('stored'),
        call.inspector().view('replicas'),
      ])
      const all = { ...stored, replicatedGroups: shardedGroups }
      return call.output.view(all, screen => {
        drawStore(screen, stored)
        screen.tableIfAny(shardedGroups, [textColumn('replicated group', name => name)])
      })
    }
    const page = { group, ...pageQuery(call) }
    const { shardedGroups } = await call.inspector().view('replicas')
    if (shardedGroups.includes(group)) return await showReplicatedKeys(call, page)
    const view = await call.inspector().view('keys', { ...page, ...filterOf(call) })
    if (view.keys.length === 0) await checkGroup(call, group, shardedGroups)
    return showList(call, view, screen => {
      screen.table(
        view.keys,
        [
          textColumn('key', labelOf),
          figureColumn('version', row => String(row.version)),
          textColumn('status', row => statusCell(row.status ?? '')),
          ...fieldColumns(view.keys),
        ],
        'No stored key matches.',
      )
      drawNext(screen, view)
    })
  },
}
async function showReplicatedKeys(call: Invocation, query: ViewQuery<'replicatedKeys'>): Promise<ExitCode> {
  const { group } = query
  if (Object.keys(filterOf(call)).length > 0)
    throw new CommandError(EXIT.usage, `'${group}' is replicated, so its keys have no status and no indexed fields`)
  const view = await call.inspector().view('replicatedKeys', query)
  return call.output.view(view, screen => {
    screen.table(
      view.keys,
      [
        textColumn('key', ({ key }) => labelOf({ group, key })),
        figureColumn('version', row => String(row.version)),
        textColumn('replicas on', row => row.nodes.join(', ')),
      ],
      'No node has a key of this group.',
    )
    drawNext(screen, view)
  })
}
function drawStore(screen: Screen, { store, groups, unanswered }: StoredView): void {
  if (store === null)
    return void screen.line(unanswered.length === 0 ? 'The system has no store.' : 'No store has answered.')
  screen.line(`${store.kind}: ${store.location}`).gap()
  screen.table(
    groups,
    [
      textColumn('group', row => row.group),
      optional(textColumn('kind', row => (row.workflow ? 'workflow' : 'persistent'))),
      figureColumn('keys', row => count(row.keys)),
      figureColumn('failing messages', row => styled(row.failing > 0 ? 'red' : undefined, count(row.failing))),
      figureColumn('overdue by', row => (row.backlogMs === null ? '' : duration(row.backlogMs))),
    ],
    'Nothing is stored yet.',
  )
}

export const messages: Command = {
  name: 'messages',
  takes: ['[GROUP[/KEY]]'],
  summary: 'reminders and stored tells, and why they fail',
  options: {
    failing: { help: 'only messages whose handler has failed' },
    reminders: { help: 'only reminders' },
    ...KEY_OPTION,
    ...PAGE_OPTIONS,
  },
  async run(call) {
    const [only, ...others] = (['failing', 'reminders'] as const).filter(option => call.flag(option))
    if (others.length > 0) throw new CommandError(EXIT.usage, 'pass --failing or --reminders, and not both')
    const scope = scopeOf(call)
    const view = await call.inspector().view('messages', { ...scope, ...defined({ only }), ...pageQuery(call) })
    if (view.messages.length === 0) await checkGroup(call, scope.group)
    return call.output.view(view, screen => {
      drawMessages(screen, view.messages, view.at, true)
      drawNext(screen, view)
    })
  },
}
export function drawMessages(screen: Screen, rows: readonly MessageRow[], now: number, showsKey: boolean): void {
  screen.table(
    rows,
    [
      textColumn('key', row => (showsKey ? labelOf(row) : '')),
      textColumn('name', row => row.name),
      optional(textColumn('kind', row => row.kind)),
      optional(textColumn('handler', row => row.handler ?? '')),
      figureColumn('next', row => relative(row.retryAt ?? row.due, now)),
      optional(textColumn('repeats', row => row.rule ?? '')),
      figureColumn('tries', row => (row.tries === 0 ? '' : count(row.tries))),
      noteColumn('last error', row => styled('red', row.error ?? '')),
    ],
    'No stored message matches.',
  )
}

export const runs: Command = {
  name: 'runs',
  takes: ['[WORKFLOW[/KEY]]'],
  summary: 'runs by status, or the time line of one',
  options: { ...FILTER_OPTIONS, ...KEY_OPTION, ...PAGE_OPTIONS },
  async run(call) {
    const { group, key } = scopeOf(call)
    if (group !== undefined && key !== undefined) return await showRun(call, { group, key })
    const view = await call.inspector().view('runs', { ...defined({ group }), ...filterOf(call), ...pageQuery(call) })
    if (view.runs.length === 0) await checkGroup(call, group)
    return showList(call, view, screen => drawRuns(screen, view))
  },
}
function drawRuns(screen: Screen, view: RunsView): void {
  for (const [group, counts] of Map.groupBy(view.counts, row => row.group))
    screen.line(styled('bold', group), `: ${counts.map(row => `${count(row.count)} ${row.status}`).join(', ')}`)
  screen
    .gap()
    .table(
      view.runs,
      [
        textColumn('run', labelOf),
        textColumn('status', row => statusCell(row.status)),
        optional(figureColumn('version', row => String(row.version))),
        figureColumn('started', row => (row.startedAt ? relative(row.startedAt, view.at) : '')),
        figureColumn('ended', row => (row.endedAt ? relative(row.endedAt, view.at) : '')),
        ...fieldColumns(view.runs),
        noteColumn('reason', row => row.reason ?? ''),
      ],
      'No run matches.',
    )
  drawNext(screen, view)
}

async function showRun(call: Invocation, target: KeyTarget): Promise<ExitCode> {
  const view = await call.inspector().view('run', target)
  const { run } = view
  if (run === null && view.unanswered.length === 0)
    throw new CommandError(EXIT.failed, `there is no run '${labelOf(target)}'; \`troupe runs\` lists them`)
  return call.output.view(view, screen =>
    run === null ? screen.line('The run could not be read.') : drawRun(screen, run, view.at),
  )
}
function drawRun(screen: Screen, run: RunDetail, now: number): void {
  const { startedAt, endedAt, steps, stepCount } = run
  screen.heading(labelOf(run)).fields({
    status: statusCell(run.status),
    reason: run.reason,
    version: String(run.version),
    started: startedAt === null ? null : relative(startedAt, now),
    ended: endedAt === null ? null : relative(endedAt, now),
    retries: run.retries > 0 ? count(run.retries) : null,
  })
  if (run.stack) screen.heading('Stack').block(run.stack)
  screen.heading('Input').block(valueOf(run.input))
  if (run.result !== null) screen.heading('Result').block(valueOf(run.result))
  const offsetOf = (step: StepRow): string =>
    step.startedAt === null || startedAt === null ? '' : `+${duration(step.startedAt - startedAt)}`
  screen
    .gap()
    .table(
      steps,
      [
        figureColumn('at', offsetOf),
        textColumn('step', step => step.name),
        optional(textColumn('kind', step => step.kind)),
        textColumn('status', step => statusCell(step.status)),
        figureColumn('took', step => (step.startedAt === null ? '' : duration(timeOfStep(step, endedAt ?? now)))),
        figureColumn('tries', step => (step.attempts > 1 ? count(step.attempts) : '')),
        noteColumn('last error', step => styled('red', step.error ?? '')),
      ],
      'The run has no steps yet.',
    )
  if (steps.length < stepCount)
    screen.line(styled('dim', `These are the last ${count(steps.length)} of ${count(stepCount)} steps.`))
}

export const readers: Command = {
  name: 'readers',
  summary: 'readers of durable events, and their lag',
  async run(call) {
    const view = await call.inspector().view('readers')
    return call.output.view(view, screen =>
      screen.table(
        view.readers,
        [
          textColumn('reader', row => row.reader),
          textColumn('event', row => row.event),
          textColumn('node', row => row.node),
          figureColumn('lag', row => (row.lag === null ? '?' : count(row.lag))),
          noteColumn('last error', row => styled('red', row.error ?? '')),
        ],
        'There is no reader of durable events.',
      ),
    )
  },
}

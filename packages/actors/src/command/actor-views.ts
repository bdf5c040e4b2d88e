// The commands that show actors: `behaviors`, `actors`, and `inspect` for a single one.
//
// Invariant: the first column of `actors` is what `inspect` and the actions take.
import type { ActorDetail, ActorRow, ActorsQuery, ActorView, StoredKey, Traffic } from '../inspect/api.ts'
import { amount, count, duration, labelOf, percent, placeOf, turnOf } from '../inspect/format.ts'
import { type Cell, styled } from './cell.ts'
import { type Column, figureColumn, optional, textColumn } from './columns.ts'
import { type Command, CommandError, defined, EXIT, type Invocation, type Option } from './command.ts'
import { drawRest, LIST_OPTIONS, listQuery } from './lists.ts'
import type { Screen } from './screen.ts'
import { drawMessages } from './store-views.ts'
import { KEY_OPTION, targetOf } from './target.ts'
import { valueOf } from './value-text.ts'

const internal: Option = { help: "also Troupe's own, such as shards and replicas" }

export const behaviors: Command = {
  name: 'behaviors',
  summary: 'calls, time and faults of each handler',
  options: { internal },
  async run(call) {
    const whole = await call.inspector().view('behaviors')
    const view = { ...whole, behaviors: whole.behaviors.filter(row => !row.internal || call.flag('internal')) }
    const rows = view.behaviors.flatMap(({ behavior, handlers, actors: running, queued, ...load }) => [
      { ...load, name: styled('bold', behavior), actors: count(running), queued: count(queued), meanMs: null },
      ...handlers.map(row => ({ ...row, name: `  ${row.handler}`, actors: '', queued: '' })),
    ])
    return call.output.view(view, screen =>
      screen.table(
        rows,
        [
          textColumn('behavior, handler', row => row.name),
          optional(figureColumn('actors', row => row.actors)),
          optional(figureColumn('waiting', row => row.queued)),
          figureColumn('calls/s', row => amount(row.callsPerSecond)),
          figureColumn('busy', row => percent(row.busy)),
          optional(figureColumn('mean time', row => (row.meanMs === null ? '' : duration(row.meanMs)))),
          figureColumn('faults', row => styled(row.faults > 0 ? 'red' : undefined, count(row.faults))),
        ],
        'No actors are running.',
      ),
    )
  },
}

export type Ranking = NonNullable<ActorsQuery['by']>
export const RANKINGS: readonly Ranking[] = ['busy', 'calls', 'mailbox', 'turn']
export const BY_OPTION: Option = { value: 'WHAT', help: 'rank by busy (the default), calls, mailbox or turn' }

export function rankingOf(call: Invocation): Ranking {
  const by = call.text('by') ?? 'busy'
  const ranking = RANKINGS.find(one => one === by)
  if (ranking === undefined) throw new CommandError(EXIT.usage, `--by takes ${RANKINGS.join(', ')}, and not '${by}'`)
  return ranking
}

export const actors: Command = {
  name: 'actors',
  summary: 'busiest actors, fullest mailboxes, old turns',
  options: {
    by: BY_OPTION,
    behavior: { value: 'NAME', help: 'only the actors of this behavior' },
    node: { value: 'NODE', help: 'only the actors on this node' },
    internal,
    ...LIST_OPTIONS,
  },
  async run(call) {
    const filter = defined({ behavior: call.text('behavior'), node: call.text('node') })
    const query = { ...listQuery(call), ...filter, by: rankingOf(call), internal: call.flag('internal') }
    const view = await call.inspector().view('actors', query)
    return call.output.view(view, screen => {
      drawActors(screen, view.actors, query.by)
      drawRest(screen, view.actors.length, view.total)
    })
  },
}
export function drawActors(screen: Screen, rows: readonly ActorRow[], by: Ranking): void {
  const of = (ranking: Ranking, column: Column<ActorRow>): Column<ActorRow> =>
    ranking === by ? column : optional(column)
  screen.table(
    rows,
    [
      textColumn('actor', row => row.label),
      optional(textColumn('behavior', row => row.behavior)),
      optional(textColumn('place', placeOf)),
      of(
        'calls',
        figureColumn('calls/s', row => amount(row.callsPerSecond)),
      ),
      of(
        'busy',
        figureColumn('busy', row => percent(row.busy)),
      ),
      of('mailbox', figureColumn('waiting', queuedOf)),
      of('turn', textColumn('turn', turnCell)),
    ],
    'No running actor matches.',
  )
}
const queuedOf = ({ queued, capacity }: ActorRow): Cell =>
  queued >= capacity ? styled('red', `${count(queued)} (full)`) : count(queued)
const turnCell = (row: ActorRow): Cell => turnOf(row) ?? ''

export const inspect: Command = {
  name: 'inspect',
  takes: ['ACTOR'],
  summary: 'its place, state, mailbox, timers and callers',
  options: KEY_OPTION,
  async run(call) {
    const target = targetOf(call)
    const view = await call.inspector().view('actor', target)
    const isUnknown = view.actor === null && view.stored === null
    if (isUnknown && view.unanswered.length === 0)
      throw new CommandError(
        EXIT.failed,
        `'${labelOf(target)}' is neither running nor a persistent key; \`troupe actors\` lists what runs, and \`troupe call\` starts a key`,
      )
    return call.output.view(view, screen => {
      if (isUnknown) screen.line(`'${labelOf(target)}' is not running on the threads that answered.`)
      if (view.actor !== null) drawActor(screen, view.actor)
      if (view.stored !== null) drawStored(screen, view.stored, view)
    })
  },
}

function drawActor(screen: Screen, actor: ActorDetail): void {
  screen.heading(actor.label).fields({
    behavior: `${actor.behavior}, version ${actor.version}`,
    id: actor.id === actor.label ? null : actor.id,
    place: `${placeOf(actor)}${actor.pinned ? ', pinned' : ''}`,
    status: `${actor.status}${actor.restarts > 0 ? `, restarts: ${count(actor.restarts)}` : ''}`,
    load: `${amount(actor.callsPerSecond)} calls/s, ${percent(actor.busy)} of a thread`,
    turn: turnOf(actor),
    mailbox: `${count(actor.queued)} of ${count(actor.capacity)}`,
    handlers: actor.handlers.join(', ') || null,
    parent: actor.parent?.label ?? null,
  })
  screen.heading('State').block(valueOf(actor.state))
  screen.tableIfAny(actor.mailbox, [
    textColumn('waiting for', row => row.handler),
    figureColumn('messages', row => count(row.count)),
  ])
  screen.tableIfAny(actor.timers, [
    textColumn('timer', row => row.handler),
    figureColumn('due in', row => duration(row.dueInMs)),
    figureColumn('every', row => (row.everyMs === null ? '' : duration(row.everyMs))),
  ])
  screen.tableIfAny(actor.children, [
    textColumn(`children (${count(actor.childCount)})`, row => row.label),
    textColumn('behavior', row => row.behavior),
  ])
  drawTraffic(screen, 'called by', actor.callers)
  drawTraffic(screen, 'calls', actor.callees)
}
function drawTraffic(screen: Screen, title: string, rows: readonly Traffic[]): void {
  screen.tableIfAny(rows, [
    textColumn(title, ({ peer }) => peer?.label ?? styled('dim', 'code outside of actors')),
    figureColumn('calls/s', row => amount(row.callsPerSecond)),
  ])
}
function drawStored(screen: Screen, stored: StoredKey, { actor, at }: ActorView): void {
  if (actor === null) {
    screen
      .heading(labelOf(stored))
      .fields({ place: 'at rest in the store', version: String(stored.version), status: stored.status })
    screen.heading('State').block(valueOf(stored.state))
  }
  if (stored.messages.length > 0) drawMessages(screen.heading('Stored messages'), stored.messages, at, false)
}

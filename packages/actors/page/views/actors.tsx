// Lists actors and keys: the busiest, the most called, the fullest mailboxes, the oldest turns.
//
// Invariant: the cluster ranks and searches, so the page gets a few rows even of a million keys.
import type { VNode } from 'preact'
import { amount, count, percent, placeOf, plural, turnOf } from '../format.ts'
import type { ActorLabel, ActorRow, ActorsQuery } from '../inspector.ts'
import { targetHref } from '../links.tsx'
import { hrefOf, type Route } from '../location.ts'
import { type Column, figure, meter, text } from '../parts/columns.tsx'
import { hrefWith, InternalSwitch, Search, showsInternal, Tabs } from '../parts/filters.tsx'
import { Header, Panel } from '../parts/panel.tsx'
import { Table } from '../parts/table.tsx'
import { Text } from '../parts/text.tsx'
import { Loaded, useView } from '../use-view.tsx'

type Ranking = NonNullable<ActorsQuery['by']>

const RANKINGS: Readonly<Record<Ranking, { title: string; empty: string }>> = {
  busy: { title: 'Busiest', empty: 'No actor of your program runs.' },
  calls: { title: 'Most calls', empty: 'No actor is being called.' },
  mailbox: { title: 'Fullest mailboxes', empty: 'No message waits.' },
  turn: { title: 'Oldest turns', empty: 'No turn is open.' },
}
const MAX_ROWS = 50

/** An idle actor has no place among the fullest mailboxes. */
export const isRanked = (row: ActorRow, by: Ranking): boolean =>
  ({ busy: true, calls: row.callsPerSecond > 0, mailbox: row.queued > 0, turn: row.turn !== null })[by]

export const ACTOR_NAME: Column<ActorLabel> = text('Actor', row => row.label, { hrefOf: row => targetHref(row.target) })
export const behaviorColumn = (width?: number): Column<{ behavior: string }> =>
  text('Behavior', row => row.behavior, {
    hrefOf: row => hrefOf(['behaviors', row.behavior]),
    ...(width !== undefined && { width }),
  })

const COLUMNS: readonly Column<ActorRow>[] = [
  ACTOR_NAME,
  behaviorColumn(150),
  text('Place', placeOf, { hrefOf: row => hrefOf(['nodes', row.node]), width: 130 }),
  figure('Calls/s', row => row.callsPerSecond, amount, 80),
  meter('Thread time', row => row.busy, percent),
  meter('Waiting', row => row.queued, count, { full: row => row.capacity, warns: true }),
  { ...text('Open turn', turnOf, { width: 164 }), sortBy: row => -(row.turn?.ms ?? 0) },
]

export function Actors({ route }: { route: Route }): VNode {
  const { search, behavior, node, by: asked = '' } = route.query
  const by = Object.hasOwn(RANKINGS, asked) ? (asked as Ranking) : 'busy'
  const answer = useView('actors', { by, search, behavior, node, internal: showsInternal(route), limit: MAX_ROWS })
  const scope = [behavior && `behavior ${behavior}`, node && `node ${node}`].filter(Boolean).join(' on ')
  const scoped = (
    <>
      Only those of <Text of={scope} />.{' '}
      <a href={hrefWith(route, { behavior: undefined, node: undefined })}>Show all</a>
    </>
  )
  return (
    <>
      <Header title="Actors" summary={scope === '' ? 'Running actors and keys, on all nodes.' : scoped}>
        <InternalSwitch route={route} />
        <Search label="Find a name or key" route={route} />
      </Header>
      <Tabs
        label="Ranking"
        route={route}
        name="by"
        tabs={Object.entries(RANKINGS).map(([value, { title }]) => [value, title])}
      />
      <Panel title={RANKINGS[by].title} aside={answer.result && `among ${plural(answer.result.total, 'actor')}`}>
        <Loaded of={answer}>
          {({ actors }) => (
            <Table
              label="Actors"
              rows={actors.filter(row => search !== undefined || isRanked(row, by))}
              keyOf={row => row.id}
              columns={COLUMNS}
              empty={search === undefined ? RANKINGS[by].empty : 'No running actor has this in its name or key.'}
            />
          )}
        </Loaded>
      </Panel>
    </>
  )
}

/** The ten busiest actors of a node or a behavior. */
export function BusiestActors({
  of,
  isInternal = false,
}: {
  of: { node: string } | { behavior: string }
  isInternal?: boolean
}): VNode {
  const all = hrefOf(['actors'], { ...of, internal: isInternal ? 'yes' : undefined })
  return (
    <Panel title="Busiest actors" aside={<a href={all}>All actors</a>}>
      <Loaded of={useView('actors', { ...of, internal: isInternal, limit: 10 })}>
        {({ actors }) => (
          <Table
            label="Busiest actors"
            rows={actors}
            keyOf={row => row.id}
            columns={COLUMNS}
            empty="No actor of your program runs here."
          />
        )}
      </Loaded>
    </Panel>
  )
}

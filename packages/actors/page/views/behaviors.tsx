// Behaviors and their handlers: calls, time and faults.
//
// Invariant: time is a share of one thread, so a behavior that keeps two threads busy has 200 %.
import type { VNode } from 'preact'
import { amount, count, duration, percent } from '../format.ts'
import type { BehaviorRow, HandlerRow, Load } from '../inspector.ts'
import { hrefOf, type Route } from '../location.ts'
import { type Column, figure, meter, text } from '../parts/columns.tsx'
import { InternalSwitch, showsInternal } from '../parts/filters.tsx'
import { Facts, Header, Missing, Panel } from '../parts/panel.tsx'
import { Table } from '../parts/table.tsx'
import { Text } from '../parts/text.tsx'
import { Loaded, useView } from '../use-view.tsx'
import { behaviorColumn, BusiestActors } from './actors.tsx'

const WORK: readonly Column<Load & { faults: number }>[] = [
  figure('Calls/s', row => row.callsPerSecond, amount),
  meter('Thread time', row => row.busy, percent),
  figure('Faults', row => row.faults, count, 80),
]
const BEHAVIOR_COLUMNS: readonly Column<BehaviorRow>[] = [
  behaviorColumn(),
  figure('Actors', row => row.actors, count),
  figure('Waiting', row => row.queued, count),
  ...WORK,
]

export function Behaviors({ route }: { route: Route }): VNode {
  const isShown = (row: BehaviorRow): boolean => showsInternal(route) || !row.internal
  return (
    <>
      <Header title="Behaviors" summary="What the actors of each kind do, on all nodes together.">
        <InternalSwitch route={route} />
      </Header>
      <Loaded of={useView('behaviors')}>
        {({ behaviors }) => (
          <>
            <Panel title="Behaviors" aside="the busiest first">
              <Table
                label="Behaviors"
                rows={behaviors.filter(isShown)}
                keyOf={row => row.behavior}
                columns={BEHAVIOR_COLUMNS}
                empty="No actor of your program runs."
              />
            </Panel>
            <Handlers behaviors={behaviors.filter(isShown)} />
          </>
        )}
      </Loaded>
    </>
  )
}

function Handlers({ behaviors }: { behaviors: readonly BehaviorRow[] }): VNode {
  const rows = behaviors.flatMap(({ behavior, handlers }) => handlers.map(row => ({ ...row, behavior })))
  const columns: Column<HandlerRow & { behavior: string }>[] = [
    text('Handler', row => row.handler),
    ...(behaviors.length > 1 ? [behaviorColumn()] : []),
    figure('Mean time', row => row.meanMs, duration),
    ...WORK,
  ]
  return (
    <Panel title="Handlers" aside="the busiest first">
      <Table
        label="Handlers"
        rows={rows.toSorted((a, b) => b.busy - a.busy)}
        keyOf={row => JSON.stringify([row.behavior, row.handler])}
        columns={columns}
        pageSize={20}
        empty="No handler has been called since you started to watch."
      />
    </Panel>
  )
}

export function Behavior({ name }: { name: string }): VNode {
  return (
    <>
      <Header title={<Text of={name} />} parent={{ title: 'Behaviors', href: hrefOf(['behaviors']) }} />
      <Loaded of={useView('behaviors')}>
        {({ behaviors }) => {
          const row = behaviors.find(({ behavior }) => behavior === name)
          if (row === undefined) return <Missing>No actor with this behavior runs.</Missing>
          const facts = {
            Actors: count(row.actors),
            'Calls a second': amount(row.callsPerSecond),
            'Thread time': percent(row.busy),
            'Waiting messages': count(row.queued),
            Faults: count(row.faults),
          }
          return (
            <>
              <Facts of={facts} />
              <Handlers behaviors={[row]} />
              <BusiestActors of={{ behavior: name }} isInternal={row.internal} />
            </>
          )
        }}
      </Loaded>
    </>
  )
}

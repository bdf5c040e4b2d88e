// Sharded groups: which node has which shard, and how evenly the keys are spread.
//
// Invariant: each node has a circle of its own in the picture, so its shards can be told apart without colour.
import type { VNode } from 'preact'
import { useState } from 'preact/hooks'
import { sum, useCluster } from '../cluster.ts'
import { amount, count, percent, plural, threadName } from '../format.ts'
import type { ShardedGroupRow, ShardRow } from '../inspector.ts'
import { BehaviorLink, NodeLink } from '../links.tsx'
import type { Route } from '../location.ts'
import { seriesColor } from '../parts/chart.tsx'
import { type Column, figure, meter, text } from '../parts/columns.tsx'
import { Tabs } from '../parts/filters.tsx'
import { Header, Missing, Panel } from '../parts/panel.tsx'
import { Table } from '../parts/table.tsx'
import { Text } from '../parts/text.tsx'
import { Loaded, useView } from '../use-view.tsx'
import { visible } from '../visible-text.ts'
import { nodeColumn } from './nodes.tsx'

export function Ring({ route }: { route: Route }): VNode {
  return (
    <>
      <Header title="Ring" summary="Each key belongs to a shard, and consistent hashing gives each shard a node." />
      <Loaded of={useView('shards')}>
        {({ groups }) =>
          groups.length > 0 ? (
            <Groups groups={groups} route={route} />
          ) : (
            <Missing>
              No sharded group runs. <code>sharded(behavior)</code> makes one.
            </Missing>
          )
        }
      </Loaded>
    </>
  )
}

function Groups({ groups, route }: { groups: readonly ShardedGroupRow[]; route: Route }): VNode {
  // chosen once, so that the view does not jump to another group while the user reads
  const [fullest] = useState(() => groups.toSorted((a, b) => keysOf(b) - keysOf(a))[0]!.group)
  const name = route.query['group'] ?? fullest
  const group = groups.find(row => row.group === name)
  return (
    <>
      <Tabs
        label="Groups"
        route={{ ...route, query: { group: name } }}
        name="group"
        tabs={groups.map(row => [row.group, <Text of={row.group} maxLength={40} />])}
      />
      {group ? <Spread key={name} group={group} /> : <Missing>No such group runs.</Missing>}
    </>
  )
}

interface Owner {
  readonly node: string
  /** Its circle, from the outside. */
  readonly index: number
  readonly shards: readonly ShardRow[]
}

const keysOf = ({ shards }: { shards: readonly ShardRow[] }): number => sum(shards, shard => shard.keys)

function Spread({ group }: { group: ShardedGroupRow }): VNode {
  const up = (useCluster().nodes.result?.nodes ?? []).filter(({ state }) => state === 'up')
  const names = [...new Set([...up, ...group.shards].map(({ node }) => node))].toSorted()
  const owners = names.map((node, index): Owner => ({
    node,
    index,
    shards: group.shards.filter(shard => shard.node === node),
  }))
  const ownerColumns: Column<Owner>[] = [
    { title: 'Node', cell: row => <Legend owner={row} /> },
    figure('Shards', row => row.shards.length, count, 72),
    figure('Keys', keysOf, count, 88),
    meter('Share', row => keysOf(row) / (keysOf(group) || 1), percent),
  ]
  const shardColumns: Column<ShardRow>[] = [
    { title: 'Shard', width: 80, sortBy: row => row.shard, cell: row => row.shard },
    nodeColumn(row => row.node),
    text('Thread', row => threadName(row.thread), { width: 96 }),
    meter('Keys', row => row.keys, count, { full: () => Math.max(...group.shards.map(({ keys }) => keys)) }),
  ]
  const fullest = group.shards.toSorted((a, b) => b.keys - a.keys)
  return (
    <div class="halves from-top">
      <Panel title="Shards by number, clockwise" aside={<BehaviorLink behavior={group.behavior} />}>
        <Circles group={group} owners={owners} />
      </Panel>
      <div class="stack">
        <Panel title="Nodes" aside="1 is the outer circle">
          <Table
            label="Nodes"
            rows={owners}
            keyOf={row => row.node}
            columns={ownerColumns}
            empty="No node has answered."
          />
        </Panel>
        <Panel title="Fullest shards" aside="keys with a running actor">
          <Table
            label="Shards"
            rows={fullest}
            keyOf={row => `${row.shard} ${row.node}`}
            columns={shardColumns}
            pageSize={6}
            empty="No shard runs yet."
          />
        </Panel>
      </div>
    </div>
  )
}

const Legend = ({ owner: { node, index } }: { owner: Owner }): VNode => (
  <span>
    <span class="swatch" style={{ background: seriesColor(index) }} />
    {index + 1}. <NodeLink node={node} />
  </span>
)

const OUTER_RADIUS = 186
const INNER_RADIUS = 92
const MAX_CIRCLE_WIDTH = 26
/** The part of the turn at the top that stays free for the circles' numbers. */
const OPENING = 0.036

function Circles({ group, owners }: { group: ShardedGroupRow; owners: readonly Owner[] }): VNode {
  const width = Math.min(MAX_CIRCLE_WIDTH, (OUTER_RADIUS - INNER_RADIUS) / owners.length)
  const step = (1 - OPENING) / group.shardCount
  const gap = group.shardCount > 256 ? 0 : Math.min(0.002, step * 0.08)
  const spread = owners.map(({ node, shards }) => `${visible(node)} has ${plural(shards.length, 'shard')}`)
  return (
    <svg class="ring" viewBox="-200 -200 400 400" role="img" aria-label={spread.join(', ')}>
      {owners.map(({ node, index, shards }) => {
        const radius = OUTER_RADIUS - (index + 0.5) * width
        return (
          <g key={node} stroke={seriesColor(index)} stroke-width={width * 0.84}>
            <path class="lane" d={arc(radius, OPENING / 2, 0.5) + arc(radius, 0.5, 1 - OPENING / 2)} />
            {width >= 13 && <text y={-radius}>{index + 1}</text>}
            {shards.map(({ shard, keys }) => (
              <path
                key={shard}
                d={arc(radius, OPENING / 2 + shard * step + gap, OPENING / 2 + (shard + 1) * step - gap)}
              >
                <title>{`Shard ${shard} on ${visible(node)}: ${plural(keys, 'key')}`}</title>
              </path>
            ))}
          </g>
        )
      })}
      <text class="total" y="-12">
        {amount(keysOf(group))} {keysOf(group) === 1 ? 'key' : 'keys'}
      </text>
      <text y="16">
        running in {group.shards.length < group.shardCount && `${count(group.shards.length)} of `}
        {plural(group.shardCount, 'shard')}
      </text>
    </svg>
  )
}

/** From and to are parts of a turn, clockwise from the top. */
function arc(radius: number, from: number, to: number): string {
  const point = (part: number): string =>
    `${(radius * Math.sin(part * 2 * Math.PI)).toFixed(2)} ${(-radius * Math.cos(part * 2 * Math.PI)).toFixed(2)}`
  return `M${point(from)}A${radius} ${radius} 0 ${to - from > 0.5 ? 1 : 0} 1 ${point(to)}`
}

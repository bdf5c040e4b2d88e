// Who waits for what: each goroutine and each open turn, and the channels that they wait for.
import type { VNode } from 'preact'
import { count, describeWaiter, describeWaitsFor, fileOf, waitedFor } from '../format.ts'
import type { ViewResult } from '../inspector.ts'
import { ActorLink } from '../links.tsx'
import { type Column, figure, text } from '../parts/columns.tsx'
import { Header, Panel } from '../parts/panel.tsx'
import { Table } from '../parts/table.tsx'
import { Text } from '../parts/text.tsx'
import { Loaded, useView } from '../use-view.tsx'

type WaitRow = ViewResult<'waits'>['waits'][number]
type ChannelRow = ViewResult<'waits'>['channels'][number]

const WAITS: readonly Column<WaitRow>[] = [
  text('Who', describeWaiter, { width: 220 }),
  figure('Count', row => row.count, count, 80),
  figure('For', row => row.ms, waitedFor, 90),
  { title: 'Waits for', kind: 'wide', cell: row => <Text of={describeWaitsFor(row)} /> },
  { title: 'Longest waiter', cell: ({ longest }) => longest && <ActorLink actor={longest} /> },
  text('File', row => fileOf(row.module) || null, { width: 150 }),
]
const CHANNELS: readonly Column<ChannelRow>[] = [
  text('Channel', row => `channel ${row.channel}`),
  figure('Capacity', row => row.capacity, count, 110),
  figure('Length', row => row.length, count, 110),
  figure('Waiting senders', row => row.senders, count, 150),
  figure('Waiting receivers', row => row.receivers, count, 160),
]

export function Waits(): VNode {
  const view = useView('waits')
  return (
    <>
      <Header title="Waits" summary="What each goroutine and each open turn waits for. Equal waits are one row." />
      <Panel title="Goroutines and open turns">
        <Loaded of={view}>
          {({ waits }) => (
            <Table
              label="Waits"
              rows={waits}
              keyOf={row => JSON.stringify([row.behavior, row.handler, row.waitsFor])}
              columns={WAITS}
              empty="No goroutine runs, and no turn is open."
            />
          )}
        </Loaded>
      </Panel>
      <Panel title="Channels">
        <Loaded of={view}>
          {({ channels }) => (
            <Table
              label="Channels"
              rows={channels}
              keyOf={row => String(row.channel)}
              columns={CHANNELS}
              empty="Nobody waits for a channel."
            />
          )}
        </Loaded>
      </Panel>
    </>
  )
}

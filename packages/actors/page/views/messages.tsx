// The messages that wait in the store: reminders, tells and events, and those whose handler keeps failing.
//
// Invariant: only a failing message can be retried or discarded.
import type { VNode } from 'preact'
import { discard, retry } from '../actions/catalog.ts'
import { ActionButton } from '../actions/dialog.tsx'
import { plural, relative } from '../format.ts'
import type { MessageRow } from '../inspector.ts'
import { targetHref } from '../links.tsx'
import type { Route } from '../location.ts'
import { type Column, text } from '../parts/columns.tsx'
import { hrefWith, Pages, Tabs } from '../parts/filters.tsx'
import { Header, Panel } from '../parts/panel.tsx'
import { Status } from '../parts/status.tsx'
import { Table } from '../parts/table.tsx'
import { Expandable, Text } from '../parts/text.tsx'
import { ShortValue } from '../parts/value.tsx'
import { Loaded, useView } from '../use-view.tsx'

const LISTS = {
  failing: { title: 'Failing', empty: 'No message is failing.' },
  reminders: { title: 'Reminders', empty: 'No reminder is set.' },
  all: { title: 'All', empty: 'No message waits in the store.' },
} as const

export function Messages({ route }: { route: Route }): VNode {
  const { group, after, only: asked = '' } = route.query
  const list = Object.hasOwn(LISTS, asked) ? (asked as keyof typeof LISTS) : 'failing'
  const scoped = (
    <>
      Only those of <Text of={group ?? ''} />. <a href={hrefWith(route, { group: undefined })}>Show all</a>
    </>
  )
  return (
    <>
      <Header
        title="Messages"
        summary={group === undefined ? 'Reminders and messages that wait in the store for persistent keys.' : scoped}
      />
      <Tabs
        label="Messages"
        route={route}
        name="only"
        tabs={Object.entries(LISTS).map(([value, { title }]) => [value, title])}
      />
      <Panel title={LISTS[list].title}>
        <Loaded of={useView('messages', { group, after, only: list === 'all' ? undefined : list })}>
          {({ messages, next, at }) => (
            <>
              <MessageTable messages={messages} now={at} empty={LISTS[list].empty} />
              <Pages route={route} next={next} />
            </>
          )}
        </Loaded>
      </Panel>
    </>
  )
}

const isFailing = (row: MessageRow): boolean => row.tries > 0 || row.error !== null

function State({ row }: { row: MessageRow }): VNode {
  if (!isFailing(row)) return <Text of={row.rule === null ? row.kind : `${row.kind}, ${row.rule}`} />
  return (
    <Expandable whole={row.error ?? ''}>
      <Status tone="warning">
        <Text of={`failed ${plural(row.tries, 'time')}: ${row.error ?? ''}`} />
      </Status>
    </Expandable>
  )
}

const Actions = ({ row }: { row: MessageRow }): VNode | false =>
  isFailing(row) && (
    <>
      <ActionButton isSmall action={retry(row)} /> <ActionButton isSmall action={discard(row)} />
    </>
  )

export function MessageTable(props: {
  messages: readonly MessageRow[]
  now: number
  omits?: 'Key'
  empty: string
}): VNode {
  const nextTime = (row: MessageRow): number | null => (isFailing(row) ? row.retryAt : row.due)
  const columns: Column<MessageRow>[] = [
    text<MessageRow>('Key', row => `${row.group}/${row.key}`, { hrefOf: targetHref, width: 170 }),
    text('Handler', row => row.handler ?? row.name, { width: 120 }),
    { title: 'Body', width: 140, cell: row => <ShortValue of={row.body} /> },
    { title: 'State', kind: 'wide', cell: row => <State row={row} /> },
    { title: 'Due', kind: 'figure', width: 124, sortBy: nextTime, cell: row => relative(nextTime(row), props.now) },
    { title: 'Actions', kind: 'actions', width: 150, cell: row => <Actions row={row} /> },
  ]
  return (
    <Table
      label="Messages"
      rows={props.messages}
      keyOf={row => JSON.stringify([row.group, row.key, row.name])}
      columns={columns.filter(({ title }) => title !== props.omits)}
      empty={props.empty}
    />
  )
}

// One actor or key: where it runs, its state, mailbox, timers and children, who talks to it, and what the store has.
//
// Invariant: the state stands below or beside all rows, as its height changes while the user watches.
import type { VNode } from 'preact'
import { call, end, move } from '../actions/catalog.ts'
import { ActionButton } from '../actions/dialog.tsx'
import { nodesThatAreUp, useCluster } from '../cluster.ts'
import { amount, count, duration, labelOf, percent, threadName, turnOf } from '../format.ts'
import type { ActorDetail, ActorView, StoredKey, Target, Traffic } from '../inspector.ts'
import { ActorLink, BehaviorLink, NodeLink, targetHref } from '../links.tsx'
import { hrefOf } from '../location.ts'
import { type Column, figure, text } from '../parts/columns.tsx'
import { Whole } from '../parts/none.tsx'
import { Facts, Header, Missing, Panel } from '../parts/panel.tsx'
import { ProblemsHere } from '../parts/problems.tsx'
import { Status } from '../parts/status.tsx'
import { Table } from '../parts/table.tsx'
import { Text } from '../parts/text.tsx'
import { Value } from '../parts/value.tsx'
import { Loaded, useView } from '../use-view.tsx'
import { ACTOR_NAME, behaviorColumn } from './actors.tsx'
import { MessageTable } from './messages.tsx'

export function Actor({ target }: { target: Target }): VNode {
  const cluster = useCluster()
  const answer = useView('actor', target)
  const actor = answer.result?.actor
  const label = actor?.label ?? labelOf(target)
  return (
    <>
      <Header
        title={<Text of={label} maxLength={200} />}
        parent={{ title: 'Actors', href: hrefOf(['actors']) }}
        summary={actor && actor.id !== label ? <Text of={actor.id} /> : undefined}
      >
        {(actor || answer.result?.stored) && <ActionButton action={call(target, label, actor?.handlers)} />}
        {actor && <ActionButton action={move(actor, nodesThatAreUp(cluster))} />}
        {actor && <ActionButton action={end(actor)} />}
      </Header>
      <ProblemsHere hrefs={[targetHref(target), targetHref(actor?.target ?? target)]} />
      <Loaded of={answer}>{view => <Details view={view} isKey={'key' in target} />}</Loaded>
    </>
  )
}

function Details({ view: { actor, stored, at }, isKey }: { view: ActorView; isKey: boolean }): VNode {
  if (actor === null && stored === null) {
    return (
      <Missing>
        {isKey
          ? 'This key has no running actor, and nothing stored. Its next message starts one.'
          : 'This actor has ended, or never ran.'}
      </Missing>
    )
  }
  return (
    <Whole>
      <Facts
        of={{
          ...(actor ? factsOf(actor) : { Status: <Status tone="idle">not running</Status> }),
          ...storedFactsOf(stored),
        }}
      />
      {stored && (
        <Panel title="Stored messages">
          <MessageTable
            messages={stored.messages}
            now={at}
            omits="Key"
            empty="The store has no reminder or message for this key."
          />
        </Panel>
      )}
      <div class={actor ? 'halves' : undefined}>
        {actor && <Relations actor={actor} />}
        <Panel title={actor ? 'State' : 'Stored state'}>
          <Value of={(actor ?? stored!).state} label="State" />
        </Panel>
      </div>
    </Whole>
  )
}

const factsOf = (actor: ActorDetail): Parameters<typeof Facts>[0]['of'] => ({
  Status: <Text of={actor.pinned ? `${actor.status}, pinned` : actor.status} />,
  Behavior: (
    <>
      <BehaviorLink behavior={actor.behavior} /> v{actor.version}
    </>
  ),
  Place: (
    <>
      <NodeLink node={actor.node} />, {threadName(actor.thread)}
    </>
  ),
  Parent: actor.parent ? <ActorLink actor={actor.parent} /> : '–',
  'Calls a second': amount(actor.callsPerSecond),
  'Thread time': percent(actor.busy),
  'Open turn': <Text of={turnOf(actor) ?? '–'} />,
  Mailbox: `${count(actor.queued)} of ${count(actor.capacity)}`,
  Restarts: count(actor.restarts),
})

const storedFactsOf = (stored: StoredKey | null): Parameters<typeof Facts>[0]['of'] => ({
  'Stored version': stored ? count(stored.version) : undefined,
  'Stored status': stored?.status ? <Text of={stored.status} /> : undefined,
})

type Peer = Traffic & { readonly direction: 'called by' | 'calls' }
const PEER_COLUMNS: readonly Column<Peer>[] = [
  text('Direction', row => row.direction, { width: 100 }),
  { title: 'Actor', cell: ({ peer }) => (peer ? <ActorLink actor={peer} /> : 'code outside of actors') },
  figure('Calls/s', row => row.callsPerSecond, amount),
]
const MAILBOX_COLUMNS: readonly Column<ActorDetail['mailbox'][number]>[] = [
  text('Handler', row => row.handler),
  figure('Waiting', row => row.count, count),
]
const TIMER_COLUMNS: readonly Column<ActorDetail['timers'][number] & { index: number }>[] = [
  text('Handler', row => row.handler),
  figure('Every', row => row.everyMs, duration, 110),
  figure('Due in', row => row.dueInMs, duration, 110),
]

function Relations({ actor }: { actor: ActorDetail }): VNode {
  const peers = [
    ...actor.callers.map((row): Peer => ({ ...row, direction: 'called by' })),
    ...actor.callees.map((row): Peer => ({ ...row, direction: 'calls' })),
  ]
  const timers = actor.timers.map((timer, index) => ({ ...timer, index }))
  return (
    <div class="stack relations">
      <Panel title="Who talks to whom">
        <Table
          label="Callers and callees"
          rows={peers}
          keyOf={row => row.direction + JSON.stringify(row.peer?.target)}
          columns={PEER_COLUMNS}
          pageSize={10}
          empty="No recent calls."
        />
      </Panel>
      <Panel title="Mailbox">
        <Table
          label="Mailbox"
          rows={actor.mailbox}
          keyOf={row => row.handler}
          columns={MAILBOX_COLUMNS}
          empty="No message waits."
        />
      </Panel>
      <Panel title="Timers">
        <Table
          label="Timers"
          rows={timers}
          keyOf={row => String(row.index)}
          columns={TIMER_COLUMNS}
          pageSize={10}
          empty="No timer is set."
        />
      </Panel>
      <Panel
        title="Children"
        aside={
          actor.childCount > actor.children.length
            ? `${actor.children.length} of ${count(actor.childCount)}`
            : undefined
        }
      >
        <Table
          label="Children"
          rows={actor.children}
          keyOf={row => JSON.stringify(row.target)}
          columns={[ACTOR_NAME, behaviorColumn(160)]}
          pageSize={10}
          empty="It has no children."
        />
      </Panel>
    </div>
  )
}

// The sections of the navigation, and the view for each address.
//
// Invariant: the address says all that a view shows, filters and pages included. So a link shows a colleague the same.
import type { VNode } from 'preact'
import type { Subject } from './inspector.ts'
import type { Route } from './location.ts'
import { Header } from './parts/panel.tsx'
import { Actor } from './views/actor.tsx'
import { Actors } from './views/actors.tsx'
import { Behavior, Behaviors } from './views/behaviors.tsx'
import { Group, Groups } from './views/groups.tsx'
import { Lock, Locks } from './views/locks.tsx'
import { Log } from './views/log.tsx'
import { Messages } from './views/messages.tsx'
import { Node } from './views/node.tsx'
import { Nodes } from './views/nodes.tsx'
import { Overview } from './views/overview.tsx'
import { Readers } from './views/readers.tsx'
import { ReplicatedKeys } from './views/replica-safety.tsx'
import { Ring } from './views/ring.tsx'
import { Run } from './views/run.tsx'
import { Runs } from './views/runs.tsx'
import { Keys, Store } from './views/store.tsx'
import { Waits } from './views/waits.tsx'

export interface Section {
  /** The first part of its addresses. */
  readonly path: string
  readonly title: string
  /** The navigation counts the problems about this. */
  readonly subject?: Subject['kind']
  readonly startsGroup?: boolean
}

export const SECTIONS: readonly Section[] = [
  { path: '', title: 'Overview' },
  { path: 'nodes', title: 'Nodes', subject: 'node' },
  { path: 'behaviors', title: 'Behaviors' },
  { path: 'actors', title: 'Actors', subject: 'actor' },
  { path: 'waits', title: 'Waits' },
  { path: 'groups', title: 'Replicas', subject: 'group', startsGroup: true },
  { path: 'ring', title: 'Ring' },
  { path: 'locks', title: 'Locks', subject: 'lock' },
  { path: 'store', title: 'Store', startsGroup: true },
  { path: 'messages', title: 'Messages', subject: 'message' },
  { path: 'runs', title: 'Workflows', subject: 'run' },
  { path: 'readers', title: 'Readers', subject: 'reader' },
  { path: 'log', title: 'Log', startsGroup: true },
]

export function sectionOf({ path: [first = ''] }: Route): Section | undefined {
  return SECTIONS.find(({ path }) => path === (first === 'keys' ? 'actors' : first === 'replicated' ? 'groups' : first))
}

/** Views by the pattern of their path, in which `*` is a name. */
const VIEWS = new Map<string, (route: Route, first: string, second: string) => VNode>([
  ['', () => <Overview />],
  ['nodes', () => <Nodes />],
  ['nodes/*', (_, name) => <Node name={name} />],
  ['behaviors', route => <Behaviors route={route} />],
  ['behaviors/*', (_, name) => <Behavior name={name} />],
  ['actors', route => <Actors route={route} />],
  ['actors/*', (_, actor) => <Actor target={{ actor }} />],
  ['keys/*/*', (_, group, key) => <Actor target={{ group, key }} />],
  ['waits', () => <Waits />],
  ['groups', route => <Groups route={route} />],
  ['groups/*', (_, name) => <Group name={name} />],
  ['replicated/*', (route, group) => <ReplicatedKeys group={group} route={route} />],
  ['ring', route => <Ring route={route} />],
  ['locks', route => <Locks route={route} />],
  ['locks/*/*', (_, server, name) => <Lock server={server} name={name} />],
  ['store', () => <Store />],
  ['store/*', (route, group) => <Keys group={group} route={route} />],
  ['messages', route => <Messages route={route} />],
  ['runs', route => <Runs route={route} />],
  ['runs/*/*', (_, group, key) => <Run target={{ group, key }} />],
  ['readers', () => <Readers />],
  ['log', route => <Log route={route} />],
])

export function viewOf(route: Route): VNode {
  const [section = '', ...names] = route.path
  const view = VIEWS.get([section, ...names.map(() => '*')].join('/'))
  if (view !== undefined) return view(route, names[0] ?? '', names[1] ?? '')
  return <Header title="No such view" summary={<a href="#/">Go to the overview</a>} />
}

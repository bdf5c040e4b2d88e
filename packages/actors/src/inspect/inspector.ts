// The inspector of a cluster: checks what is asked, applies the permissions, and shares views between watchers.
//
// Invariants:
// - Without `actions`, nothing changes. Without `state`, no thread is asked for a user's value.
// - An action is logged before it starts, and again if it fails. The line has none of the action's values.
// - Equal queries within MAX_VIEW_AGE_MS share one view, except across an action, and for `canStop` and `move`.
import { checkOptions } from '../client/check-options.ts'
import { escapeControls } from '../core/actors/keys.ts'
import { messageOf } from '../core/errors.ts'
import { LOG_ENDPOINT } from '../runtime/inspection/endpoint.ts'
import type { SharedSystem } from '../runtime/threads/shared-system.ts'
import { breakLock, call, end, move, replaceReplica } from './actions/actor-actions.ts'
import { actorDetail, actorsView, behaviorsView, nameOfTarget } from './views/actor-views.ts'
import {
  type ActionInput,
  type ActionName,
  type ActionResult,
  InspectError,
  type Inspector,
  type LogLine,
  type LogOptions,
  type QueryArguments,
  type ViewName,
  type ViewQuery,
  type ViewResult,
} from './api.ts'
import { Cluster } from './questions/cluster.ts'
import { allUnanswered } from './format.ts'
import { groupsView, locksView, readersView, shardsView } from './views/group-views.ts'
import { checkInput, checkQuery } from './inputs.ts'
import { followLogs } from './views/logs.ts'
import {
  acceptLoss,
  canStopView,
  deleteReplicated,
  moveReplicas,
  moveView,
  replicasView,
  replicatedKeysView,
} from './actions/maintenance.ts'
import { backup, down, drain, recover } from './actions/node-actions.ts'
import { nodesView } from './views/node-views.ts'
import type { LogLineWire } from './probe/event-log.ts'
import { MAX_PROBLEMS_OF_KIND, problemsOf } from './problems/problems.ts'
import { RunActions } from './actions/run-actions.ts'
import { SharedResults } from './questions/shared-results.ts'
import { StoreReader } from './questions/store-reader.ts'
import { StoreViews } from './views/store-views.ts'
import { shownText } from './value-text.ts'
import type { ActorView, ProblemsView, Target } from './views.ts'
import { waitsView } from './views/waits-view.ts'

const MAX_VIEW_AGE_MS = 900
/** How often new threads and nodes are asked to record their events. */
const ATTACH_INTERVAL_MS = 5_000
/** A node that is replaced under another name never comes back, and must not be a problem for ever. */
const DOWN_IS_PROBLEM_FOR_MS = 600_000
const MAX_LOGGED_CHARS = 1_000
/** Each field of an action is cut by itself, so that a long key cannot push the caller out of the line. */
const MAX_LOGGED_FIELD_CHARS = 200

export interface Permissions {
  readonly actions: boolean
  readonly state: boolean
  readonly maxStateChars: number
}

type ViewMakers = { readonly [N in ViewName]: (query: ViewQuery<N>) => Promise<Omit<ViewResult<N>, 'at'>> }
type ActionRunners = { readonly [N in ActionName]: (input: ActionInput<N>) => Promise<ActionResult<N>> }

export class ClusterInspector implements Inspector {
  readonly #cluster: Cluster
  readonly #permissions: Permissions
  readonly #results = new SharedResults(MAX_VIEW_AGE_MS)
  readonly #attached = new SharedResults(ATTACH_INTERVAL_MS / 2)
  readonly #store: StoreViews
  readonly #views: ViewMakers
  readonly #actions: ActionRunners
  readonly #timer: NodeJS.Timeout

  constructor(shared: SharedSystem, permissions: Permissions) {
    const cluster = (this.#cluster = new Cluster(shared))
    const maxChars = permissions.state ? permissions.maxStateChars : 0
    const reader = new StoreReader(cluster)
    const store = (this.#store = new StoreViews(cluster, reader, maxChars))
    const runs = new RunActions(cluster, reader, permissions.state)
    const startedAt = Date.now()
    this.#permissions = permissions
    this.#views = {
      about: async () => ({
        cluster: shared.node?.cluster ?? '',
        node: cluster.node,
        pid: process.pid,
        startedAt,
        allowsActions: permissions.actions,
        allowsState: permissions.state,
        maxStateChars: permissions.maxStateChars,
        unanswered: [],
      }),
      problems: () => this.#problems(),
      nodes: () => nodesView(cluster),
      behaviors: () => behaviorsView(cluster),
      actors: query => actorsView(cluster, query),
      actor: target => this.#actor(target, maxChars),
      groups: query => groupsView(cluster, query),
      replicas: () => replicasView(cluster),
      replicatedKeys: query => replicatedKeysView(cluster, query),
      canStop: ({ node }) => canStopView(cluster, node),
      move: query => moveView(cluster, query),
      shards: () => shardsView(cluster),
      locks: query => locksView(cluster, query),
      waits: query => waitsView(cluster, query),
      profile: async ({ seconds }) => (await import('./views/profile-view.ts')).profileView(cluster, seconds),
      stored: () => store.stored(),
      keys: query => store.keys(query),
      messages: query => store.messages(query),
      runs: query => store.runs(query),
      run: target => store.run(target),
      readers: () => readersView(cluster),
    }
    this.#actions = this.#actionRunners(runs, maxChars)
    this.#timer = setInterval(() => void this.attach().catch(() => {}), ATTACH_INTERVAL_MS).unref()
  }

  /** Makes all threads record their events, so that the log has what happened before somebody looks. */
  attach(): Promise<unknown> {
    return this.#attached.get('', () => this.#cluster.askAll('attach', null))
  }

  async view<N extends ViewName>(name: N, ...[query]: QueryArguments<N>): Promise<ViewResult<N>> {
    checkQuery(name, query ?? {})
    if (this.#cluster.isClosed) throw new InspectError('unreachable', 'the system is closed')
    const make = async (): Promise<unknown> => ({
      ...(await this.#views[name](query ?? {})),
      at: this.#cluster.clock.wall(),
    })
    // A script acts on these answers, so they must not be older than its question.
    if (name === 'canStop' || name === 'move') return (await make()) as ViewResult<N>
    return (await this.#results.get(`${name} ${JSON.stringify(query ?? {})}`, make)) as ViewResult<N>
  }

  /** `by` names the caller in the log. */
  async act<N extends ActionName>(name: N, input: ActionInput<N>, by = 'the program'): Promise<ActionResult<N>> {
    if (!this.#permissions.actions)
      throw new InspectError(
        'forbidden',
        'this dashboard is read-only: start it with { actions: true } to allow actions',
      )
    checkInput(name, input)
    const what = describeAction(name, input)
    this.#log('info', `${what}, asked by ${by}`)
    try {
      return await this.#actions[name](input)
    } catch (error) {
      // A schema may quote the value that it refuses.
      const isInvalid = error instanceof InspectError && error.code === 'bad-request'
      this.#log('warn', `${what} has failed: ${isInvalid ? 'its input is invalid' : messageOf(error)}`)
      throw error instanceof InspectError ? error : new InspectError('failed', messageOf(error), { cause: error })
    } finally {
      await this.#refresh()
    }
  }

  logs(options: LogOptions = {}): AsyncIterable<LogLine> {
    checkOptions('logs', options, { follow: 'boolean', signal: 'signal' })
    return followLogs(this.#cluster, () => this.attach(), this.#permissions.state, options)
  }

  close(): void {
    clearInterval(this.#timer)
    this.#cluster.close()
  }

  #actionRunners(runs: RunActions, maxChars: number): ActionRunners {
    const [cluster, store] = [this.#cluster, this.#store]
    return {
      drain: ({ node }) => drain(cluster, node),
      down: ({ node }) => down(cluster, node),
      move: input => move(cluster, input),
      end: input => end(cluster, input),
      call: input => call(cluster, input, maxChars),
      replaceReplica: input => replaceReplica(cluster, input),
      decommission: ({ node, detach }) => moveReplicas(cluster, this, node, detach),
      rebalanceReplicas: ({ detach }) => moveReplicas(cluster, this, null, detach),
      acceptLoss: ({ node }) => acceptLoss(cluster, node),
      deleteReplicated: ({ group }) => deleteReplicated(cluster, group),
      recover: ({ node }) => recover(cluster, node),
      breakLock: input => breakLock(cluster, input),
      resume: target => runs.resume(target),
      cancel: target => runs.cancel(target),
      signal: input => runs.signal(input),
      retryRuns: input => runs.change('retry', input),
      deleteRuns: input => runs.change('delete', input),
      retry: message => store.retry(message),
      discard: message => store.discard(message),
      backup: ({ folder, partial }) => backup(cluster, folder, partial),
    }
  }

  async #refresh(): Promise<void> {
    this.#cluster.refresh()
    await this.#cluster.askAll('refresh', null).catch(() => {}) // the action has closed the system
    this.#results.clear()
    this.#store.refresh()
  }
  #log(level: 'info' | 'warn', whole: string): void {
    const text = escapeControls(shownText(whole, MAX_LOGGED_CHARS))
    const line: LogLineWire = {
      at: this.#cluster.clock.wall(),
      kind: 'action',
      level,
      actor: null,
      handler: null,
      text,
      detail: null,
      data: null,
    }
    this.#cluster.endpoint.tell(LOG_ENDPOINT, 'line', line)
    this.#cluster.endpoint.tell('0', 'announce', { level, text })
  }

  async #actor(target: Target, maxChars: number): Promise<Omit<ActorView, 'at'>> {
    const [running, stored] = await Promise.all([actorDetail(this.#cluster, target, maxChars), this.#store.key(target)])
    return { actor: running.actor, stored: stored.key, unanswered: allUnanswered(running, stored) }
  }

  async #problems(): Promise<Omit<ProblemsView, 'at'>> {
    const limit = MAX_PROBLEMS_OF_KIND
    const [nodes, behaviors, groups, replicas, locks, readers, stored, unlisted, ...lists] = await Promise.all([
      this.view('nodes'),
      this.view('behaviors'),
      this.view('groups', { limit }),
      this.view('replicas'),
      this.view('locks', {}),
      this.view('readers'),
      this.#store.sick(limit),
      this.#cluster.askAll('unlistedRuns', null),
      ...(['calls', 'busy', 'mailbox', 'turn'] as const).map(by => this.view('actors', { by, limit: 2 * limit })),
    ])
    const problems = problemsOf({
      nodes,
      longDown: this.#cluster.endedBefore(performance.now() - DOWN_IS_PROBLEM_FOR_MS),
      behaviors: behaviors.behaviors,
      actors: lists.flatMap(({ actors }) => actors),
      groups: groups.groups,
      safety: replicas.safety,
      stalled: replicas.stalled ?? [],
      locks: locks.locks,
      readers: readers.readers,
      stuckRuns: stored.stuckRuns,
      troubles: stored.troubles,
      unlisted: unlisted.answers.flatMap(({ value }) => value),
      storedGroups: stored.storedGroups,
      failing: stored.failing,
    })
    return { problems, unanswered: allUnanswered(nodes, behaviors, groups, locks, readers, stored, ...lists) }
  }
}

/** Describes an action for the log. The values that it passes to an actor may be secret, and are left out. */
function describeAction(name: string, input: object): string {
  const { args: _args, value: _value, target, token, ...names } = input as Readonly<Record<string, unknown>>
  // A field named `token` would be taken for a password, and removed from the line.
  const fields = { target: target && nameOfTarget(target as Target), ...names, fencingToken: token }
  const texts = Object.entries(fields).flatMap(([field, value]) =>
    value === undefined ? [] : `${field}=${shownText(JSON.stringify(value), MAX_LOGGED_FIELD_CHARS)}`,
  )
  return [name, ...texts].join(' ')
}

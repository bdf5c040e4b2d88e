// What `canStop`, `decommission`, `acceptLoss` and `leave` do for available groups. It is this package's only
// data host, so it also tells the shards of replicated keys when those may be gone.
//
// Invariants:
// - Nothing here moves data. A node is taken out of the member tables, as in a leave, and the new owners catch up.
// - Each step follows from what the nodes report, so any node can repeat an interrupted operation.
import { after, BehaviorUnavailable, InvalidCall, NodeLost, select, settled } from '@troupe/actors'
import { type Sends, type Site, sites } from '@troupe/actors/hosting'
import { clock, type DataHost, type ReplicaMoveOptions, retry } from '@troupe/actors/internal'
import { reopenKeys } from '../../sharding/keys/reopen-keys.ts'
import { storedFolders } from '../replica-store.ts'
import { GroupView } from './group-view.ts'
import { ensureAgent, findAgent, localReports, type NodeAgent, REPORT_TIMEOUT_MS } from './node-agent.ts'

const POLL_MS = 200
/** How long changes that are on their way may take to reach all owners, before an owner counts as behind. */
const IN_FLIGHT_MS = 1_000
/** How long a decommission waits for a silent node to answer, or to be declared down. */
const SILENCE_TIMEOUT_MS = 30_000

interface Survey {
  readonly groups: ReadonlyMap<string, GroupView>
  /** The nodes that have an agent. `unopened` is undefined if it has not answered. */
  readonly nodes: readonly (Site & { readonly agent: NodeAgent; readonly unopened: readonly string[] | undefined })[]
}

export const availableData: DataHost = {
  name: 'available',
  async joined(by) {
    const start = async (): Promise<unknown> => storedFolders(by).length > 0 && ensureAgent(by, sites(by)[0]!)
    await select({ started: settled(start().catch(() => {})), late: after(REPORT_TIMEOUT_MS) })
  },
  stopObstacles,
  finishCopies,
  async checkDecommission(by, node) {
    const { groups } = await checkedSurvey(by, node)
    return groups.size === 0 ? undefined : groups.values().reduce((sum, view) => sum + view.countUnmoved(node, view), 0)
  },
  deleteReplicated: (by, group) => reopenKeys(by, group).then(() => 0),
  decommission,
  async acceptLoss(by, node) {
    await reopenKeys(by)
    if (sites(by).some(({ name }) => name === node)) return false
    const { groups, nodes } = await survey(by)
    const isLost = groups.values().some(view => view.hasLostShardOn(node))
    if (isLost) await Promise.all(nodes.map(({ agent }) => agent.ask.decommission(node)))
    return isLost
  },
}

async function survey(by: Sends): Promise<Survey> {
  const asked = sites(by).map(async site => {
    const agent = await findAgent(by, site)
    if (agent === undefined) return []
    const { ask } = agent.with({ deadline: REPORT_TIMEOUT_MS })
    const report = site.state === 'suspect' ? undefined : await ask.report().catch(() => undefined)
    return [{ ...site, agent, unopened: report?.unopened, reports: report?.groups ?? [] }]
  })
  const nodes = (await Promise.all(asked)).flat()
  const reports = nodes.flatMap(node => node.reports)
  const byGroup = Map.groupBy(reports, ({ group }) => group)
  return { nodes, groups: new Map([...byGroup].map(([group, own]) => [group, new GroupView(own)])) }
}
/** Says which of a node's data a survey has not seen. */
function blindSpots({ name, unopened }: Survey['nodes'][number]): string[] {
  const remedy = 'spawn the group there, or delete that folder if you no longer need it'
  if (unopened === undefined) return [`node '${name}' does not report its available groups: try again later`]
  return unopened.map(folder => `node '${name}' has not opened the available group in ${folder}: ${remedy}`)
}
function problemsOf({ groups }: Survey, find: (view: GroupView, group: string) => string | undefined): string[] {
  return [...groups].flatMap(([group, view]) => {
    const problem = find(view, group)
    return problem === undefined ? [] : [`available '${group}': ${problem}`]
  })
}

async function stopObstacles(by: Sends, node: string): Promise<string[]> {
  const first = await survey(by)
  const compare = ({ groups }: Survey): string[] =>
    problemsOf(first, (view, group) => (groups.get(group) ?? view).stopObstacle(node, view))
  let obstacles = compare(first)
  const until = clock(by) + IN_FLIGHT_MS
  await retry({ every: POLL_MS }, async () => {
    if (obstacles.length > 0) obstacles = compare(await survey(by))
    return obstacles.length === 0 || clock(by) >= until
  })
  return [...first.nodes.filter(({ name }) => name === node).flatMap(blindSpots), ...obstacles]
}

async function finishCopies(by: Sends, ms: number): Promise<string | undefined> {
  const until = clock(by) + ms
  let needed: string[] = []
  await retry({ every: POLL_MS }, async () => {
    const reports = await localReports(by, Math.max(POLL_MS, Math.min(REPORT_TIMEOUT_MS, until - clock(by))))
    needed = reports?.filter(one => one.isOnlySource && one.folder !== '').map(({ group }) => `'${group}'`) ?? needed
    return needed.length === 0 || clock(by) + POLL_MS > until
  })
  return needed.length === 0 ? undefined : `other nodes have yet to fetch available ${needed.join(', ')} from this one`
}

/** Surveys the groups that know `node`. Rejects if the node cannot be decommissioned. */
async function checkedSurvey(by: Sends, node: string, signal?: AbortSignal): Promise<Survey> {
  const until = clock(by) + SILENCE_TIMEOUT_MS
  const { groups, nodes } = (await retry({ every: POLL_MS, ...(signal && { signal }) }, async () => {
    const found = await survey(by)
    return (found.nodes.every(({ unopened }) => unopened) || clock(by) > until) && found
  }))!
  const known = { nodes, groups: new Map([...groups].filter(([, view]) => view.knows(node))) }
  const running = sites(by).map(({ name }) => name)
  const problems = [...nodes.flatMap(blindSpots), ...problemsOf(known, view => view.refusal(node, running))]
  if (problems.length > 0) throw new InvalidCall(`cannot decommission node '${node}': ${problems.join('; ')}`)
  return known
}

async function decommission(by: Sends, node: string, { onProgress, signal }: ReplicaMoveOptions): Promise<number> {
  let progress: { moved: number; remaining: number } | undefined
  /** Takes the next step. Returns the survey once the node is out, and the owners have all of the `earlier` one. */
  const step = async (earlier: Survey): Promise<Survey | false> => {
    const now = await checkedSurvey(by, node, signal)
    const lost = earlier.nodes.find(({ id }) => !now.nodes.some(site => site.id === id))
    if (lost !== undefined)
      throw new NodeLost(`node '${lost.name}' has stopped: start it with its disk, and decommission '${node}' again`)
    let remaining = 0
    for (const [group, view] of now.groups) remaining += view.countUnmoved(node, earlier.groups.get(group) ?? view)
    if (progress === undefined || remaining < progress.remaining) {
      progress = { moved: progress ? progress.moved + progress.remaining - remaining : 0, remaining }
      onProgress?.(progress)
    }
    if (!now.groups.values().some(view => view.hasMember(node))) return remaining === 0 && now
    await Promise.allSettled(now.nodes.map(({ agent }) => agent.ask.decommission(node)))
    return false
  }
  const catchUp = async (earlier: Survey): Promise<Survey> =>
    (await retry({ every: POLL_MS, ...(signal && { signal }) }, () => step(earlier)))!
  const copied = await catchUp(await checkedSurvey(by, node, signal))
  await excludeFromLaterGroups(by, node)
  await catchUp(copied) // the node has served calls while the others were fetching
  return progress!.moved
}
/** Marks a running node as decommissioned even if it is in no group now. */
async function excludeFromLaterGroups(by: Sends, node: string): Promise<void> {
  const site = sites(by).find(({ name, state }) => name === node && state !== 'suspect')
  try {
    if (site !== undefined) await (await ensureAgent(by, site)).ask.decommission(node)
  } catch (error) {
    // its program does not import this package, or it is on its way out
    if (!(error instanceof BehaviorUnavailable || error instanceof NodeLost)) throw error
  }
}

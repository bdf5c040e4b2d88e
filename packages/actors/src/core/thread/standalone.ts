// Stands in for the cluster's services in a process that is not a node, so that their callers need no second case. The
// threads of a node replace them by installing cluster-part.ts.
//
// Invariant: each stand-in answers as the real service would if it knew no other node. No thread id is remote here.
import type { ClusterReauthentication, ReauthenticatingGateway } from '../cluster/dismissals.ts'
import type { NodeShutdownStages } from '../cluster/leave.ts'
import type { NodeLosses } from '../cluster/node-down.ts'
import type { Nodes } from '../cluster/nodes.ts'
import type { OrderBarriers } from '../cluster/order-barriers.ts'
import type { Retirements } from '../cluster/retire.ts'
import type { Stalls } from '../cluster/stalls.ts'
import type { JoinableThread } from '../cluster/thread.ts'
import { InvalidCall, ThreadLost } from '../errors.ts'
import { RELEASE } from '../peers/release.ts'

/** What code outside core/cluster may use of the cluster's services, because it works on every thread. */
export interface ClusterView {
  // oxfmt-ignore
  readonly nodes: Pick<Nodes,
    | 'all' | 'others' | 'hosting' | 'met' | 'hosts' | 'listed' | 'everywhere' | 'areKnown' | 'someGone' | 'whenKnown'
    | 'named' | 'infoOf' | 'hasDown' | 'isDown' | 'hasLeft' | 'releaseOf' | 'meet' | 'probe' | 'spawnedOn' | 'threadOf'
    | 'lossOf'
  > & {
    readonly losses: Pick<NodeLosses, 'lost' | 'bounced' | 'handOver' | 'reportedTo'>
    readonly dismissals: ClusterReauthentication
  }
  // oxfmt-ignore
  readonly retirements: Pick<Retirements,
    'has' | 'isStrange' | 'avoids' | 'concern' | 'isReplacement' | 'inherits' | 'partedFrom' | 'lost' | 'ended' | 'moved'
  >
  readonly stalls: Pick<Stalls, 'isBlocked' | 'noteGuest' | 'requestVouch' | 'unlessVouched' | 'unlessMainStalls'>
  readonly barriers: Pick<OrderBarriers, 'raised' | 'holds' | 'lift' | 'excuse' | 'flushRead'>
  readonly nodeStages: NodeShutdownStages | undefined
}

const no = (): boolean => false
const nothing = (): undefined => undefined

export function standaloneNodeList(core: JoinableThread): ClusterView['nodes'] {
  const gateways = new Set<ReauthenticatingGateway>()
  return {
    ...{ all: [], others: [], hosting: [], met: [], hosts: [], listed: [], areKnown: false, someGone: false },
    ...{ hasDown: no, isDown: no, hasLeft: no, named: nothing, infoOf: nothing },
    ...{ whenKnown: nothing, probe: nothing, spawnedOn: nothing },
    get everywhere() {
      return core.others().filter(thread => !core.peers.answersFor(thread))
    },
    meet: () => true,
    releaseOf: () => RELEASE.number,
    threadOf(name, _thread, call) {
      throw new InvalidCall(
        `${call}: there is no node '${name}'; this process is not in a cluster (createSystem: node)`,
      )
    },
    lossOf: (thread, text, about) => new ThreadLost(text(`${core.threadIds.describe(thread)} has ended`), about),
    losses: { lost: nothing, bounced: nothing, handOver: nothing, reportedTo: () => [] },
    dismissals: {
      gateways,
      dismiss(_kind, test) {
        for (const gateway of gateways) gateway.disconnectMatchingLocalCallers(test)
        return Promise.resolve([])
      },
    },
  }
}

export function noOpLeavingThreadTracker(core: JoinableThread): ClusterView['retirements'] {
  return {
    ...{ has: no, isStrange: no, avoids: no, inherits: no, isReplacement: false },
    ...{ partedFrom: nothing, lost: nothing, ended: nothing, moved: nothing },
    concern: home => core.peers.awaitsReplacement(core.peers.lastReplacement(home)),
  }
}

/** The stall handling outside a cluster, which does nothing: each thread just waits for a blocked main thread. */
export const standaloneStallHandling: ClusterView['stalls'] = {
  isBlocked: no,
  noteGuest: nothing,
  requestVouch: () => nothing,
  unlessVouched: (_thread, _request, answer) => answer,
  unlessMainStalls: answer => answer,
}
export const noOpMessageOrderBarriers: ClusterView['barriers'] = {
  raised: undefined,
  holds: no,
  lift: nothing,
  excuse: nothing,
  flushRead: nothing,
}

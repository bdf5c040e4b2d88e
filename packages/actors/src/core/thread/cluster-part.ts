// The cluster, as a part that a thread installs. Only a system with the option `node` loads this file.
import { NodeShutdownStages } from '../cluster/leave.ts'
import { ClusterNames } from '../cluster/names.ts'
import { Nodes } from '../cluster/nodes.ts'
import { OrderBarriers } from '../cluster/order-barriers.ts'
import { Retirements } from '../cluster/retire.ts'
import { Stalls } from '../cluster/stalls.ts'
import type { ClusterServices, ClusterThread } from '../cluster/thread.ts'
import type { CallSchema } from './call-schemas.ts'
import { callNames, calls } from './call-table.ts'
import { clusterCalls } from './calls/cluster-calls.ts'
import { stallCalls } from './calls/stall-calls.ts'
import type { Part } from './part.ts'

export const clusterPart: Part<ClusterThread> = {
  calls: { ...clusterCalls, ...stallCalls },
  services: (core): ClusterServices => ({
    nodes: new Nodes(core),
    names: new ClusterNames(core),
    retirements: new Retirements(core),
    stalls: new Stalls(core),
    barriers: new OrderBarriers(core),
    nodeStages: new NodeShutdownStages(core),
  }),
}

const nodeCalls: Readonly<Record<string, { readonly schema: CallSchema | undefined }>> = {
  ...calls,
  ...clusterPart.calls,
}
/** The argument schema of each call, by call number. Undefined for a call that other nodes may not make. */
export const callSchemas: readonly (CallSchema | undefined)[] = callNames.map(name => nodeCalls[name]?.schema)

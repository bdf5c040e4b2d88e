// The code that only the threads of a cluster's node need. load-node-code.ts loads it on demand.
export { runLastHandoffs } from '../../core/cluster/last-handoff.ts'
export { clusterPart } from '../../core/thread/cluster-part.ts'
export { wireNames } from '../../runtime/codec/wire-tables.ts'
export { receiveRemote, RemoteLanes } from '../../runtime/lanes/remote-lanes.ts'
export { Cluster } from './cluster.ts'
/** The loader compares this class with its own, to detect a second instance of this package. */
export { InvalidCall } from '../../core/errors.ts'

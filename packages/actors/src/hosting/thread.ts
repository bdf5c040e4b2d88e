// The services that hosts need from their thread. `receiver` (host.ts) gives them the thread's Core, which has them.
import type { ClusterThread } from '../core/cluster/thread.ts'
import type { Address } from '../core/actors/address.ts'
import type { NumberedMessage } from '../core/messaging/once.ts'
import type { Cell } from '../core/turns/cell.ts'

export interface HostingThread extends ClusterThread {
  readonly calls: ClusterThread['calls'] & {
    /** Sends a numbered tell, which its receiver takes once however many replicas send it. */
    once(to: Address, message: NumberedMessage, sender: Cell | undefined): void
  }
  readonly outbound: ClusterThread['outbound'] & {
    /** Encodes `args` once for all the messages that `send` sends with them. */
    broadcast(args: readonly unknown[], send: () => void): void
  }
}

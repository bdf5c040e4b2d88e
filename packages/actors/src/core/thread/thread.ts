// The sum of the thread interfaces of all folders in core/. `Core` implements it, so the compiler checks each of them.
import type { BalanceThread } from '../balance/thread.ts'
import type { JoinableThread } from '../cluster/thread.ts'
import type { FeedThread } from '../feeds/thread.ts'
import type { GroupThread } from '../groups/thread.ts'
import type { OffloadThread } from '../offload/thread.ts'
import type { UpgradeThread } from '../upgrade/thread.ts'
import type { ClusterView } from './standalone.ts'

export type WholeThread = GroupThread &
  FeedThread &
  OffloadThread &
  JoinableThread &
  ClusterView &
  UpgradeThread &
  BalanceThread

// Warns when a run waits for a group that nobody has spawned. A stored tell to it waits without an error, because the
// program may spawn the group later.
//
// Invariant: a thread checks each group once, and only if it hosts no key of it.
import { perThread } from '../../hosting/per-thread.ts'
import type { KeyData } from '../../persistent/key-data.ts'
import type { RunKey } from '../status.ts'

const checkedGroups = perThread(() => new Set<string>())

/** Logs a warning if the key does not answer within the deadline of an ask. */
export function warnIfMissing(keyData: KeyData, { group, key }: RunKey): void {
  const { core, thread } = keyData
  const checked = checkedGroups(thread.scope)
  if (thread.refs.groups.has(group) || checked.has(group)) return
  checked.add(group)
  const warn = (): void => {
    if (core.phase.isStopping) return
    const text = `it waits for the group '${group}', which does not answer; spawn that workflow too: sharded(…)`
    keyData.log('warn', text)
  }
  keyData.refTo(group, key).askUnknown('status', []).catch(warn)
}

// `shared(bytes)` lets the threads of a process read the same bytes instead of copying them.
import { toShared } from '../core/values/shared-bytes.ts'

/**
 * Returns read-only bytes that are not copied within a process: `system.spawn(pool(finder), shared(table))`. The result
 * has the type and content of `bytes`. It, and each `subarray` of it, can be anywhere in messages, inits, channels,
 * state and the values of `run`. Other nodes and stores get an ordinary copy. Do not write to it once you have sent it.
 * `shared` copies `bytes` once, unless they are in a SharedArrayBuffer already. Throws InvalidCall for any other kind
 * of value.
 *
 * Shared bytes do not count towards the size of a mailbox or a checkpoint. Those in the unsent messages of a lost
 * thread are freed only when the system closes.
 */
export function shared<T extends ArrayBufferView>(bytes: T): T {
  return toShared(bytes) as T
}

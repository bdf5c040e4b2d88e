// Queries the operating system and the inspector about this thread.
//
// Invariant: no function here throws. Missing information yields a neutral value.
import { readlinkSync } from 'node:fs'

/** Returns the operating system's id of this thread, or 0 if it is unavailable. */
export function nativeId(): number {
  try {
    return Number(readlinkSync('/proc/thread-self').split('/').at(-1)) || 0
  } catch {
    return 0
  }
}

/** True if the inspector is open, so that a debugger is attached or can attach. */
export function isInspected(): boolean {
  return process.getBuiltinModule('node:inspector')?.url() !== undefined
}

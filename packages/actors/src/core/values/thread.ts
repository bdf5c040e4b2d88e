// The services that copying and sealing values need from a thread.
import type { Platform } from '../platform.ts'

export interface ValueThread {
  readonly platform: Platform
}

/**
 * The receiver of a value: an actor, or a thread for code outside of actors. It owns the value's refs and channel ends.
 */
export interface ValueReceiver {
  readonly core: ValueThread
}

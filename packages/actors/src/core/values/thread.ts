// The services that copying and sealing values need from a thread.
import type { Platform } from '../platform.ts'

export interface ValueThread {
  readonly platform: Platform
}

/**
 * The receiver of a copied or decoded value: an actor, or a thread for code outside of actors. The actor refs and the
 * ends of Go-style channels in the value are bound to it.
 */
export interface ValueReceiver {
  readonly core: ValueThread
}

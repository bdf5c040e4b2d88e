// For hosts that send a sealed value in pieces, because it is too large for one message.
//
// Invariant: a link sees only plain bytes in the pieces, so the joined value is validated here before it is decoded.
import type { AnyRef } from '../api/ref.ts'
import { supports } from '../core/peers/release.ts'
import { FIRST_REMOTE_THREAD } from '../core/platform.ts'
import { unsealed } from '../core/values/sealed.ts'
import { receiver, type Sends } from './host.ts'
import { threadIdOf } from './keys/key-hosts.ts'

/** Decodes the bytes of a value that any thread or node has sealed. Throws if they are malformed. */
export function unsealReceived(by: Sends, bytes: Uint8Array): unknown {
  const to = receiver(by)
  const { codec, node } = to.core.platform
  if (node !== undefined) codec.validate(bytes)
  return unsealed(to, bytes)
}

/** False if an actor was last seen on a node whose release is known to lack the feature. */
export function supportsAt(by: Sends, ref: AnyRef, feature: Parameters<typeof supports>[1]): boolean {
  const thread = threadIdOf(by, ref)
  const release = thread < FIRST_REMOTE_THREAD ? 0 : receiver(by).core.nodes.releaseOf(thread)
  return release === 0 || supports(release, feature)
}

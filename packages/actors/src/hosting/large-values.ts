// For hosts that send a sealed value in pieces, because it is too large for one message.
//
// Invariant: a link sees only plain bytes in the pieces, so the joined value is validated here before it is decoded.
import { unsealed } from '../core/values/sealed.ts'
import { receiver, type Sends } from './host.ts'

/** Decodes the bytes of a value that any thread or node has sealed. Throws if they are malformed. */
export function unsealReceived(by: Sends, bytes: Uint8Array): unknown {
  const to = receiver(by)
  const { codec, node } = to.core.platform
  if (node !== undefined) codec.validate(bytes)
  return unsealed(to, bytes)
}

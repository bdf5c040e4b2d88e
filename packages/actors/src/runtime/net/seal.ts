// The cryptography of a link's handshake: HMAC-SHA256 with a shared secret, nonces, and constant-time comparison.
import { createHash, createHmac, randomBytes, timingSafeEqual } from 'node:crypto'
import { InvalidCall } from '../../core/errors.ts'
import type { HandshakeCrypto } from '../links/handshake.ts'
import { NONCE_BYTES } from '../links/handshake-messages.ts'

const MIN_SECRET_BYTES = 16

/**
 * Creates the handshake's cryptography, without a MAC if there is no secret. A secret needs at least 16 bytes (`openssl
 * rand -hex 32`), because an eavesdropper could guess a shorter one.
 */
export function createSeal(secret: string | Uint8Array | undefined): HandshakeCrypto {
  const nonce = () => new Uint8Array(randomBytes(NONCE_BYTES))
  if (secret === undefined) return { nonce, mac: undefined, same: timingSafeEqual }
  if (Buffer.byteLength(secret) < MIN_SECRET_BYTES) {
    throw new InvalidCall(
      `the shared secret has ${Buffer.byteLength(secret)} bytes; it needs at least ${MIN_SECRET_BYTES}: 'openssl rand -hex 32' prints a good one`,
    )
  }
  const key = createHash('sha256').update('troupe link secret:').update(secret).digest()
  const mac = (parts: readonly Uint8Array[]) => {
    const hash = createHmac('sha256', key)
    for (const part of parts) hash.update(part)
    return hash.digest()
  }
  return { nonce, mac, same: timingSafeEqual }
}

// TLS 1.3 with a pre-shared key, for connections whose two sides have no certificates.
//
// Invariant: a peer without the key gets no further than the first message of TLS, as client or as server. A
// certificate does not help it.
import type { ConnectionOptions, SecureContextOptions, Server, TlsOptions, TLSSocket } from 'node:tls'
import { SOCKET_BUFFER_BYTES } from './socket.ts'

/**
 * The TLS options for pre-shared keys, with the one cipher that all platforms support for them. The empty `ca` makes
 * every certificate invalid.
 */
const CONTEXT: SecureContextOptions = {
  minVersion: 'TLSv1.3',
  ciphers: 'TLS_AES_128_GCM_SHA256',
  ecdhCurve: 'X25519',
  ca: [],
}
const IDENTITY = 'troupe'

/** Returns `node:tls`, loaded on demand so that threads that never use it start faster. */
const tls = (): ReturnType<typeof process.getBuiltinModule<'node:tls'>> => process.getBuiltinModule('node:tls')

/** A server that calls `accept` only for clients that have the key. */
export function serverWithKey(key: Buffer, options: TlsOptions, accept: (socket: TLSSocket) => void): Server {
  return tls()
    .createServer({ ...CONTEXT, ...options, highWaterMark: SOCKET_BUFFER_BYTES, pskCallback: () => key }, accept)
    .on('tlsClientError', (_, socket) => socket.destroy())
}

/** Opens a TLS connection with a pre-shared key. The socket emits `secureConnect` only if the server has the key. */
export function connectWithKey(key: Buffer, target: Pick<ConnectionOptions, 'host' | 'port' | 'path'>): TLSSocket {
  return tls().connect({
    ...CONTEXT,
    ...{ ...target, highWaterMark: SOCKET_BUFFER_BYTES },
    pskCallback: () => ({ identity: IDENTITY, psk: key }),
    // called only if the server has shown a certificate in place of the key
    checkServerIdentity: () => new Error('whoever listens there does not know the secret'),
  })
}

// Explains failed TCP connections in messages that name a remedy. Most failures concern certificates.
//
// Both sides get an explanation: the dialer reads its own TLS errors, and the listener sends its objection to the
// dialer's certificate.
import type { PeerCertificate } from 'node:tls'

/** Descriptions of certificate errors by TLS code. The codes in NOT_SIGNED mean that tls.ca did not sign it. */
const FAULTS: Record<string, string> = {
  CERT_HAS_EXPIRED: 'has expired',
  CERT_NOT_YET_VALID: 'is not valid yet (do the clocks differ?)',
  CERT_REVOKED: 'was revoked',
}
const UNSIGNED = 'is not signed by the tls.ca of the other side'
const NOT_SIGNED = new Set([
  'UNABLE_TO_VERIFY_LEAF_SIGNATURE',
  'UNABLE_TO_GET_ISSUER_CERT',
  'UNABLE_TO_GET_ISSUER_CERT_LOCALLY',
  'SELF_SIGNED_CERT_IN_CHAIN',
  'DEPTH_ZERO_SELF_SIGNED_CERT',
  'CERT_SIGNATURE_FAILURE',
])
const faultOf = (code: string): string | undefined => FAULTS[code] ?? (NOT_SIGNED.has(code) ? UNSIGNED : undefined)

/** Explains to a dialer why its certificate was rejected. `code` is Node's error code. */
export function whyNotTaken(code: string, shown: boolean): string {
  if (!shown) return 'the node that connects shows no certificate: give it tls: { key, cert, ca }'
  return `the certificate of the node that connects ${faultOf(code) ?? `is not accepted (${code})`}`
}

type Failure = NodeJS.ErrnoException & { readonly host?: string; readonly cert?: PeerCertificate }

/**
 * Explains to a dialer why its connection ended, or returns undefined if the system's message is good enough.
 * `hasReceived` is true if the peer has sent any data.
 */
export function whyEnded(error: Failure | undefined, hasReceived: boolean, secure: boolean): string | undefined {
  if (error === undefined) return hasReceived ? undefined : explainSilentClose(secure)
  const { code = '', host, cert } = error
  if (code === 'ERR_TLS_CERT_ALTNAME_INVALID') {
    const names = (cert?.subjectaltname ?? cert?.subject.CN ?? 'nobody')
      .toString()
      .replaceAll(/\b(DNS|IP Address):/g, '')
    return `the certificate shown there is for ${names}, not for ${host}: make one with that name, or give tls: { serverName } a name that all have`
  }
  if (code === 'ERR_SSL_WRONG_VERSION_NUMBER' || code === 'ERR_SSL_PACKET_LENGTH_TOO_LONG') {
    return 'this node has tls, and the one that listens there has none: give it to both'
  }
  const fault = faultOf(code)
  if (fault === undefined) return undefined
  return `the certificate shown there ${fault === UNSIGNED ? "is not signed by this node's tls.ca" : fault}`
}
function explainSilentClose(secure: boolean): string {
  const why = secure ? "may not take this node's certificate" : 'may have tls, which this node has not: give it to both'
  return `the other side closed the connection without a word: it ${why}`
}

// Decides from a connection string whether a connection uses TLS, and how it verifies the server.
//
// Invariants:
// - A string that asks for TLS verifies the certificate and the name, unless it opts out with `no-verify` or
//   `uselibpqcompat`. That is the rule of `pg`, and stricter than that of `psql`.
// - Such a connection never falls back to plain text.
import { readFileSync } from 'node:fs'
import type { ConnectionOptions, SecureVersion } from 'node:tls'
import { isPem, whyUnreadable } from '../../../core/secret-files.ts'
import { reasonOf } from '../../errors.ts'
import { badUrl, type ConnectionParameters } from './url.ts'

/** `try` is the default of `psql`: TLS that verifies nothing, or plain text for a server that takes no TLS. */
export type TlsMode = 'disable' | 'try' | 'no-verify' | 'verify-ca' | 'verify-full'

/** `given` has the string's own parameters, `all` also those of the environment, and `ca` is the option. */
export function tlsModeOf(given: ConnectionParameters, all: ConnectionParameters, ca: string | undefined): TlsMode {
  const mode = modeInString(given, ca ?? given.sslrootcert) ?? modeInEnvironment(all)
  if ((mode === 'disable' || mode === 'no-verify') && (ca !== undefined || given.sslrootcert === 'system')) {
    throw badUrl('its sslmode verifies nothing, but an authority is given; use sslmode=verify-full')
  }
  return mode
}

function modeInString(given: ConnectionParameters, authority: string | undefined): TlsMode | undefined {
  const { sslmode, ssl } = given
  if (sslmode === 'disable') return 'disable'
  if (given.uselibpqcompat === 'true') {
    if (sslmode === 'prefer' || (sslmode === 'require' && !authority)) return 'no-verify'
    // anybody can get a certificate from a public authority, so only a private one makes the name dispensable
    if ((sslmode === 'require' || sslmode === 'verify-ca') && authority && authority !== 'system') return 'verify-ca'
  } else if (sslmode === 'no-verify') return 'no-verify'
  if (sslmode || authority || given.sslcert || given.sslkey) return 'verify-full'
  if (ssl === '0' || ssl === 'false') return 'disable'
  if (ssl === 'no-verify') return 'no-verify'
  return ssl || given.requiressl === '1' || given.sslnegotiation === 'direct' ? 'verify-full' : undefined
}

function modeInEnvironment({ sslmode = 'allow', sslrootcert, channel_binding }: ConnectionParameters): TlsMode {
  if (sslmode === 'disable' || sslmode === 'no-verify') return sslmode
  return sslmode !== 'allow' || sslrootcert === 'system' || channel_binding === 'require' ? 'verify-full' : 'try'
}

/** Returns the options for one connection. It reads the files each time, as they may have been renewed. */
export function tlsOptionsOf(mode: TlsMode, all: ConnectionParameters, ca: string | undefined): ConnectionOptions {
  const tls = process.getBuiltinModule('node:tls')
  // Node.js before 22.15 cannot list the system's authorities
  const system = (): string[] | undefined => tls.getCACertificates?.().concat(tls.getCACertificates('system'))
  const context = {
    ca: ca ?? (all.sslrootcert === 'system' ? system() : readPem(all, 'sslrootcert')),
    cert: readPem(all, 'sslcert'),
    key: readPem(all, 'sslkey'),
    // Node.js reads only the first list of a text
    crl: readPem(all, 'sslcrl')?.match(/-----BEGIN[^]*?-----END.*/g) ?? undefined,
    passphrase: all.sslpassword,
    minVersion: all.ssl_min_protocol_version as SecureVersion | undefined,
    maxVersion: all.ssl_max_protocol_version as SecureVersion | undefined,
  }
  try {
    return {
      secureContext: tls.createSecureContext(context),
      ...(mode === 'no-verify' && { rejectUnauthorized: false }),
      ...(mode === 'verify-ca' && { checkServerIdentity: () => undefined }),
    }
  } catch (error) {
    throw badUrl(`${reasonOf(error)}; check sslcert, sslkey and sslpassword, and write PEM with encodeURIComponent`)
  }
}

function readPem(all: ConnectionParameters, name: 'sslrootcert' | 'sslcert' | 'sslkey' | 'sslcrl'): string | undefined {
  const setting = all[name]
  if (setting === undefined || isPem(setting)) return setting
  let text: string
  try {
    text = readFileSync(setting, 'utf8')
  } catch (error) {
    throw badUrl(`${name} must be PEM text or a file that can be read (${whyUnreadable(setting, error)})`)
  }
  // with an empty `ca`, Node.js would trust its default authorities
  if (!isPem(text)) throw badUrl(`the file in ${name} has no PEM text; convert it with openssl`)
  return text
}

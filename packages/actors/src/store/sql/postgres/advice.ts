// Tells an operator what to do about a failed login to PostgreSQL.
//
// Poolers, providers' proxies and `pg` itself report failures without the server's codes, so the rules read the text too.

/** Patterns for `CODE message`. The first that matches counts. */
const RULES: readonly (readonly [pattern: RegExp, advice: string])[] = [
  [
    /^ERR_TLS_CERT_ALTNAME/,
    'use a host name that the certificate has, with hostaddr if it does not resolve; or verify only your own ' +
      'authority, with sslmode=verify-ca&uselibpqcompat=true',
  ],
  [
    /^(CERT_(HAS_EXPIRED|NOT_YET_VALID|REVOKED)|\w*CRL)/,
    "renew the server's certificate, or check sslcrl and the clock",
  ],
  [
    /client certificate|certificate authentication|alert (\w+ )?(certificate|ca)\b/,
    'give a client certificate that the server accepts, in sslcert and sslkey',
  ],
  [
    /^(\w*CERT|UNABLE_TO_|INVALID_(CA|PURPOSE))/,
    "pass the certificate of the server's authority in the option `ca` or in sslrootcert; or use TLS without " +
      'verifying the server, with sslmode=no-verify and no authority',
  ],
  [/does not support SSL/, 'turn TLS on in the server, or connect in plain text with sslmode=disable'],
  [/^(ERR_(TLS|SSL)|EPROTO)/, 'check sslmode, sslnegotiation and the versions of TLS in the URL'],
  [
    /pg_hba\.conf/,
    "allow this address, user and database in pg_hba.conf or the provider's firewall, and check sslmode",
  ],
  [
    /^28|SASL|authentication failed|no such user|user not found/,
    'check the user and the password; in a URL, write them with encodeURIComponent',
  ],
  [/^3D000|no such database/, 'create the database first'],
  [/^42501/, 'grant that to the role'],
  [
    /^(42704|42601|22023|55P02)|unsupported startup parameter/,
    'remove that setting from `options` in the URL and from PGOPTIONS; ALTER ROLE … SET also works behind a pooler',
  ],
]

/** Returns undefined for a failure that may pass by itself. */
export function adviceFor(code: string, message: string): string | undefined {
  return RULES.find(([pattern]) => pattern.test(`${code} ${message}`))?.[1]
}

/** True if a server that has refused a connection in plain text with this message may accept one with TLS. */
export function demandsTls(message: string): boolean {
  return /pg_hba\.conf|\b(SSL|TLS)\b.* required|sslmode=/i.test(message)
}

/** True if the server has no TLS, none that this client can use, or no rule that lets this user connect with it. */
export function isTlsRefusal(code: string, message: string): boolean {
  return /^(ERR_SSL|EPROTO)/.test(code) || /not support SSL|establishing an SSL|pg_hba\.conf/.test(message)
}

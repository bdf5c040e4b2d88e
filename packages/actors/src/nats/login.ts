// Extracts passwords and tokens from the URLs of NATS servers, and keeps them out of everything that a program prints.
//
// Invariants:
// - The addresses in the settings have no user or password, so any message may quote them.
// - The login is stored beside them in base64, as in HTTP's Basic scheme. That is not encryption. It keeps the text out
//   of logged options, and survives the copy to another thread. Printed settings have REDACTED_LOGIN in its place.
import { InvalidCall } from '../core/errors.ts'

export const REDACTED_LOGIN = '***'

export type Login = { readonly user: string; readonly password: string } | { readonly token: string }

/** Splits `nats://user:password@host` or `nats://token@host`. A password may contain `@`, `:` and `/` unescaped. */
export function splitUrl(url: string): { address: string; login: Login | undefined } {
  const [, scheme = '', userInfo, host] = /^([a-z]+:\/\/)?(.*)@([^@]*)$/is.exec(url) ?? []
  if (userInfo === undefined) return { address: url, login: undefined }
  const [, user, password] = /^([^:]*):(.*)$/s.exec(userInfo) ?? []
  const login =
    user === undefined ? { token: unescaped(userInfo) } : { user: unescaped(user), password: unescaped(password!) }
  return { address: scheme + host, login: userInfo === '' ? undefined : login }
}
function unescaped(text: string): string {
  try {
    return decodeURIComponent(text)
  } catch {
    return text // the `%` is a literal character
  }
}

/** Returns the login that these URLs share, if any. Throws InvalidCall if they differ: the client uses one for all. */
export function sharedLogin(logins: readonly (Login | undefined)[]): Login | undefined {
  const present = logins.filter(login => login !== undefined)
  if (new Set(present.map(encodeLogin)).size <= 1) return present[0]
  throw new InvalidCall('nats: the URLs in servers have different users, passwords or tokens; give all the same one')
}

export function encodeLogin(login: Login): string {
  return Buffer.from(JSON.stringify(login)).toString('base64')
}
export function decodeLogin(encoded: string): Login {
  if (encoded === REDACTED_LOGIN)
    throw new InvalidCall('nats: JSON hides the login; call nats() in the process that connects')
  return JSON.parse(Buffer.from(encoded, 'base64').toString()) as Login
}

// The canonical path of a call or a feed: the one of its many spellings on which an application mounts its middleware.
// Frameworks differ in which spellings they treat as one, so the gateway cannot rely on any other.
//
// Invariant: two paths have the same canonical path only if they name the same door, key and handler, and Troupe's
// client sends the canonical path unless only its query can hold the key.
import { unescape } from 'node:querystring'
import { decodeSegment } from './access-control.ts'

/** Matches a URL that may not be canonical: with an escape, dot segment, `//`, host, rare character or `troupe-key`. */
export const MAYBE_NON_CANONICAL_URL = /^(?:[^/]|[^?]*?(?:[^\w.~/?-]|\/[/.]))|troupe-key/
/** Marks the URL of a redirect to a canonical path. A proxy that decodes paths would otherwise cause a loop. */
export const REDIRECTED_PARAMETER = 'troupe-redirected'
/** Matches an escaped slash in a key that is safe to decode: one beside `.` or `..` would become a path step. */
const SAFELY_DECODABLE_SLASH = /(?<!(?:^|%2F)\.\.?)%2F(?!\.\.?(?:%2F|$))/g
/** The escapes of `$&+,:;=@`. The client leaves these characters as they are in the name of a handler or an event. */
const ESCAPED_PUNCTUATION_PATTERN = /%(?:2[46BC]|3[ABD]|40)/g
/** Matches the usual canonical paths, which need no rewriting. Their keys are words, or email addresses with `%40`. */
const ALREADY_CANONICAL_PATH = /^[\w-]+\/(?:\w(?:[\w.-]|%40)*\/)?[\w-]+$/

/** Returns the canonical form of a path below the gateway's base. Throws Denied if an escape is invalid. */
export function canonicalPath(path: string): string {
  if (ALREADY_CANONICAL_PATH.test(path)) return path
  const [door, ...key] = path.split('/').map(part => encodeURIComponent(decodeSegment(part).toWellFormed()))
  const name = key.pop()?.replaceAll(ESCAPED_PUNCTUATION_PATTERN, decodeURIComponent)
  if (name === undefined) return door!
  if (key.length === 0) return `${door}/${name}`
  // the keys '', '.' and '..' cannot be URL segments, so they are marked with `@`, which is escaped in all other keys
  return `${door}/${key
    .join('%2F')
    .replaceAll(SAFELY_DECODABLE_SLASH, '/')
    .replace(/^\.{0,2}$/, '@$&')}/${name}`
}

/** Returns a spelling of a canonical path without `//`: the slashes of its key that would form one are escaped. */
export function withoutDoubleSlashes(path: string): string {
  const [start, end] = [path.indexOf('/') + 1, path.lastIndexOf('/')]
  return path.slice(0, start) + path.slice(start, end).replaceAll(/(?<=^|\/)\/|\/$/g, '%2F') + path.slice(end)
}

/**
 * Returns the path at which the application has mounted the gateway. It is longer than `base` if the framework strips
 * a prefix. `url` is the request's as the server got it, and `target` as the gateway got it.
 */
export function mountPathOf(url: string, target: string, base: string): string {
  const [whole, path] = [pathOfUrl(url), pathOfUrl(target).slice(base.length + 1)]
  if (!whole.endsWith(`/${path}`)) return base
  const prefix = whole.slice(0, whole.length - path.length)
  if (prefix === `${base}/`) return base
  return URL.parse(prefix, 'http://localhost')?.pathname.replaceAll(/\/+/g, '/').slice(0, -1) ?? base
}

/** Returns the segments that any framework could see in a URL's path: decoded, and in lower case. */
export const segmentsOf = (url: string): string[] =>
  unescape(pathOfUrl(url))
    .toLowerCase()
    .split(/[/\\;#]/)

export const pathOfUrl = (url: string): string => url.split('?', 1)[0]!
export const queryOfUrl = (url: string): string => url.slice(pathOfUrl(url).length + 1)

// Parses JSON text whose keys a user has chosen.
//
// `JSON.parse` of Node.js 24 and 26 can return a wrong key: it compares a key's text with the keys of earlier objects
// before it resolves the escapes. After an object with the key `\`, it reads the key `"` as `\`, too
// (https://github.com/nodejs/node/issues/63785). So it must never see a key with an escape.

/** Matches the end of a key that has an escape. It looks back from there, so escapes in long values cost nothing. */
const JSON_KEY_WITH_ESCAPE = /"(?=\s*:)(?<=\\.[^"\\]*")/
/** Matches what is percent-encoded: a backslash, a quote or backslash that it escapes, and the percent sign. */
const ESCAPE_OR_PERCENT = /\\["\\]?|%/g

/** Returns what `JSON.parse` should. A text with an escape in a key is parsed with its escapes percent-encoded. */
export function parseJson(text: string): unknown {
  if (!text.includes('\\') || !JSON_KEY_WITH_ESCAPE.test(text)) return JSON.parse(text)
  return JSON.parse(text.replace(ESCAPE_OR_PERCENT, encodeURIComponent), (_, value: unknown) => {
    if (typeof value === 'string') return restoreEscapedJsonString(value)
    if (typeof value !== 'object' || value === null || Array.isArray(value)) return value
    return Object.fromEntries(Object.entries(value).map(([key, item]) => [restoreEscapedJsonString(key), item]))
  })
}

const restoreEscapedJsonString = (encoded: string): string =>
  encoded.includes('%') ? (JSON.parse(`"${decodeURIComponent(encoded)}"`) as string) : encoded

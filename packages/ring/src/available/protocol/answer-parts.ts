// Splits a catch-up answer into parts of a limited size, and reassembles the keys that had to be split.
//
// Invariants:
// - Parts are produced lazily, as the link accepts them, so only the last part carries the number of parts.
// - A key is split between its fields, and between the entries of a field. A single value is never split.
import type { AnswerPart, KeyStateWire, CatchUpAnswerWire } from './messages.ts'

/** Returns the serialized size of a value, in bytes. */
export type SizeOf = (value: unknown) => number

export function* inSizedParts(
  answer: string,
  content: CatchUpAnswerWire,
  maxBytes: number,
  sizeOf: SizeOf,
): Generator<AnswerPart> {
  let news: KeyStateWire[] = []
  let [at, bytes] = [0, 0]
  for (const keyState of content.news)
    for (const [fragment, size] of fragmentsOf(keyState, maxBytes, sizeOf)) {
      if (news.length > 0 && bytes + size > maxBytes) {
        yield { ...content, answer, at: at++, of: Infinity, news }
        news = []
        bytes = 0
      }
      news.push(fragment)
      bytes += size
    }
  yield { ...content, answer, at, of: at + 1, news }
}

function* fragmentsOf(
  news: KeyStateWire,
  maxBytes: number,
  sizeOf: SizeOf,
): Generator<readonly [KeyStateWire, bytes: number]> {
  const size = sizeOf(news)
  const fields = Object.entries(news.fields)
  if (size <= maxBytes || fields.length === 0) return yield [news, size]
  let continues = false
  for (const [name, [kind, data]] of fields)
    for (const [piece, bytes] of piecesOf(data, maxBytes, sizeOf)) {
      yield [{ ...news, fields: { [name]: [kind, piece] }, continues }, bytes]
      continues = true
    }
}
/**
 * Splits the data of a field, which is a Map by item, key or writer, or a list of values. `concat` undoes the split.
 */
function* piecesOf(data: unknown, maxBytes: number, sizeOf: SizeOf): Generator<readonly [unknown, bytes: number]> {
  const size = sizeOf(data)
  const entries: unknown[] = size > maxBytes && (data instanceof Map || Array.isArray(data)) ? [...data] : []
  if (entries.length > 1) {
    const step = Math.ceil(entries.length / Math.ceil(size / maxBytes))
    for (let at = 0; at < entries.length; at += step) {
      const slice = entries.slice(at, at + step)
      yield* piecesOf(data instanceof Map ? new Map(slice as [unknown, unknown][]) : slice, maxBytes, sizeOf)
    }
  } else if (entries.length === 1 && data instanceof Map) {
    const [key, inner] = entries[0] as [unknown, unknown]
    for (const [piece, bytes] of piecesOf(inner, maxBytes, sizeOf)) yield [new Map([[key, piece]]), bytes]
  } else yield [data, size]
}

/** Reassembles the keys of a catch-up answer from its fragments, which must be in order. */
export function reassemble(fragments: readonly KeyStateWire[]): readonly KeyStateWire[] {
  if (!fragments.some(({ continues }) => continues === true)) return fragments
  const keys: KeyStateWire[][] = []
  for (const fragment of fragments)
    if (fragment.continues === true) keys.at(-1)!.push(fragment)
    else keys.push([fragment])
  return keys.map(all => {
    const { key, last } = all[0]!
    const byName = grouped(all.flatMap(({ fields }) => Object.entries(fields)))
    const fields = byName.map(([name, pieces]) => [name, [pieces[0]![0], concat(pieces.map(([, data]) => data))]])
    return { key, last, fields: Object.fromEntries(fields) as KeyStateWire['fields'] }
  })
}
function concat(pieces: readonly unknown[]): unknown {
  if (pieces.length === 1) return pieces[0]
  if (Array.isArray(pieces[0])) return pieces.flat()
  const byKey = grouped((pieces as Map<unknown, unknown>[]).flatMap(piece => [...piece]))
  return new Map(byKey.map(([key, inner]) => [key, concat(inner)]))
}
function grouped<K, V>(entries: readonly (readonly [K, V])[]): [K, V[]][] {
  return [...Map.groupBy(entries, ([key]) => key)].map(([key, all]) => [key, all.map(([, value]) => value)])
}

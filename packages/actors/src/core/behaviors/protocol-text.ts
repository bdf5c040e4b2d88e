// The JSON text of a protocol, by which threads and nodes tell whether they mean the same behavior.
//
// Invariant: a protocol has one text, so equal protocols have equal texts.
import type { BehaviorValue } from './definition.ts'
import type { ProtocolData } from './protocol.ts'

/** Returns the canonical JSON text that identifies a behavior's protocol on all threads. */
export function protocolText({ name, version, handlers, options }: BehaviorValue): string {
  const methods = Object.keys(handlers)
  const idempotent = methods.filter(method => options?.[method]?.readonly ?? options?.[method]?.idempotent)
  return textOf({ name, version, methods, idempotent })
}
function textOf({ name, version, methods, idempotent = [] }: ProtocolData): string {
  return JSON.stringify({ name, version, methods, ...(idempotent.length > 0 && { idempotent }) })
}
/** Parses a protocol's text. Returns undefined unless the text is valid and in canonical form. */
export function parseProtocol(text: string): ProtocolData | undefined {
  let data: Partial<ProtocolData> | null
  try {
    data = JSON.parse(text) as Partial<ProtocolData> | null
  } catch {
    return undefined
  }
  if (typeof data !== 'object' || data === null) return undefined
  const { name, version, methods, idempotent = [] } = data
  if (typeof name !== 'string' || !Number.isSafeInteger(version) || !Array.isArray(methods)) return undefined
  if (!methods.every(method => typeof method === 'string') || new Set(methods).size < methods.length) return undefined
  if (!Array.isArray(idempotent) || !isSubsequence(idempotent, methods)) return undefined
  return textOf(data as ProtocolData) === text ? (data as ProtocolData) : undefined
}

/** True if `some` is a subsequence of `all`. */
function isSubsequence(some: readonly unknown[], all: readonly unknown[]): boolean {
  let from = 0
  return some.every(item => (from = all.indexOf(item, from) + 1) > 0)
}

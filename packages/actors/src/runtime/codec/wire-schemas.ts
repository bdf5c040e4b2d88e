// Validates the arguments of a frame from another process against the schema that the core assumes
// (core/thread/call-schemas.ts). It checks the encoded tree, and creates no instances. Protocols are admitted as in refs.
//
// Invariants:
// - Only bodies that passed the scan get here, so decoding is bounded.
// - Any mismatch throws BadFrame.
// - A core builds its arguments afresh each time, so no part with a schema is a back-reference (marks.ts).
import { Unpackr } from 'msgpackr/pack'
import type { CallSchema } from '../../core/thread/call-schemas.ts'
import { assertNever } from '../../core/platform.ts'
import type { Serializer } from '../../core/values/sendable.ts'
import { BadFrame } from './wire-bytes.ts'
import { ESCAPED, isMark, KIND, MARKED, NATIVE, ODD_STRING } from './marks.ts'
import type { WireAdmission } from './wire-scan.ts'
import { WIRE } from './format.ts'

const READ: object = { useRecords: false, mapsAsObjects: true, copyBuffers: true, moreTypes: false }
/** The type tags of encoded errors (core/values/natives.ts). */
const ERRORS: readonly unknown[] = [`${NATIVE}e`, `${NATIVE}t`]
const TAGS = { ref: 'ref', thread: 'thread number', moment: 'moment', routed: 'routed ref' } as const

export class SchemaValidator {
  readonly #tags: readonly string[]
  readonly #unpackr = new Unpackr(READ)
  #names!: WireAdmission

  constructor(kinds: readonly Serializer<unknown>[]) {
    this.#tags = kinds.map(({ tag }) => tag)
  }

  /** Validates the body at [start, end). Throws BadFrame, with `at` as the reported offset. */
  check(schema: CallSchema, bytes: Uint8Array, start: number, end: number, names: WireAdmission, at: number): void {
    this.#names = names
    if (bytes[start] !== WIRE) throw new BadFrame('its arguments are one primitive', at)
    const tree: unknown = this.#unpackr.unpack(bytes.subarray(start + 1, end))
    const isMarked = Array.isArray(tree) && tree[0] === MARKED
    const mismatch = this.#findMismatch(schema, isMarked ? tree[1] : tree, '')
    if (mismatch !== undefined) throw new BadFrame(`its arguments are invalid: ${mismatch}`, at)
  }

  /** Describes the first mismatch with the schema, including its path. Returns undefined if the node is valid. */
  #findMismatch(schema: CallSchema, node: unknown, path: string): string | undefined {
    if (typeof schema === 'function') return this.#findMismatch(schema(), node, path)
    if (typeof schema === 'string')
      return this.#is(schema, node) ? undefined : `${path || 'the value'} is not a valid ${schema}`
    if ('oneOf' in schema) return schema.oneOf.includes(node as string) ? undefined : `${path} is an unknown choice`
    if ('either' in schema) {
      let last: string | undefined
      for (const option of schema.either) {
        last = this.#findMismatch(option, node, path)
        if (last === undefined) return undefined
      }
      return last
    }
    return 'fields' in schema
      ? this.#findFieldMismatch(schema.fields, node, path)
      : this.#findItemMismatch(schema, node, path)
  }
  #findItemMismatch(
    schema: Extract<CallSchema, { list: CallSchema } | { items: unknown }>,
    node: unknown,
    path: string,
  ): string | undefined {
    const list = listIn(node)
    if (list === undefined) return `${path || 'the value'} is not a list`
    const { length } = list
    if ('items' in schema && (length > schema.items.length || length < (schema.least ?? schema.items.length)))
      return `${path || 'the value'} has ${length} items`
    for (const [i, item] of list.entries()) {
      const mismatch = this.#findMismatch('items' in schema ? schema.items[i]! : schema.list, item, `${path}[${i}]`)
      if (mismatch !== undefined) return mismatch
    }
    return undefined
  }
  #findFieldMismatch(fields: Readonly<Record<string, CallSchema>>, node: unknown, path: string): string | undefined {
    if (typeof node !== 'object' || node === null || Array.isArray(node) || ArrayBuffer.isView(node))
      return `${path || 'the value'} is not an object`
    const unknownKey = Object.keys(node).find(key => !Object.hasOwn(fields, key))
    if (unknownKey !== undefined) return `${path}.${unknownKey.slice(0, 40)} is not known`
    for (const [key, schema] of Object.entries(fields)) {
      const mismatch = this.#findMismatch(schema, (node as Record<string, unknown>)[key], `${path}.${key}`)
      if (mismatch !== undefined) return mismatch
    }
    return undefined
  }
  #is(schema: Extract<CallSchema, string>, node: unknown): boolean {
    switch (schema) {
      case 'any':
        return true
      case 'none':
        return node === undefined
      case 'text':
        return typeof node === 'string' || (Array.isArray(node) && node[0] === ODD_STRING)
      case 'protocol':
        return typeof node === 'string' && this.#names.protocol(node)
      case 'flag':
        return typeof node === 'boolean'
      case 'whole':
        return Number.isSafeInteger(node) && (node as number) >= 0
      case 'number':
        return typeof node === 'number'
      case 'error':
        return Array.isArray(node) && ERRORS.includes(node[0])
      case 'ref':
      case 'thread':
      case 'moment':
      case 'routed':
        return Array.isArray(node) && node[0] === KIND && this.#tags[node[1] as number] === TAGS[schema]
      default:
        return assertNever(schema)
    }
  }
}

/** Returns the items of a user's array, or undefined if the node is anything else. */
function listIn(node: unknown): unknown[] | undefined {
  if (!Array.isArray(node) || !isMark(node[0])) return Array.isArray(node) ? node : undefined
  return node[0] === ESCAPED ? node.slice(1) : undefined
}

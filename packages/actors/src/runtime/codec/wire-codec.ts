// Encodes values for other processes, in the wire dialect: the byte 0xc1, which msgpack never uses, then the encoded
// tree (marks.ts) as plain msgpack. It has no records and no extension but undefined, and process-local ids are written
// as strings (core/values/wire-schema.ts). So a value is self-contained, and any node may store or forward it.
//
// Invariants:
// - A packed value passes the receiver's scan (wire-scan.ts). A value that would fail it is refused here.
// - Transcoding works on the tree and creates no instances, because decoding a channel end registers it with its home.
import { NotSendable } from '../../core/errors.ts'
import type { Packed, Sharing } from '../../core/platform.ts'
import { MAX_SEALED_DEPTH } from '../../core/values/sealed.ts'
import type { Serializer } from '../../core/values/sendable.ts'
import { toWire, type WireNames } from '../../core/values/wire-schema.ts'
import { BadFrame } from './wire-bytes.ts'
import { TreeEncoder } from './encode-tree.ts'
import { fieldsOf } from './fields.ts'
import { MAX_FLAT_MAP_BYTES, writeFlatMap } from './flat-maps.ts'
import { isMark, KIND, NATIVE, SHARED } from './marks.ts'
import { hasMarks, sharedBytes } from './decode-tree.ts'
import { Encoder } from './tokens.ts'
import { type WireAdmission, WireScan } from './wire-scan.ts'
import { WIRE } from './format.ts'

/**
 * A sender checks only bodies above this size, or with `needsScan`, against the receiver's memory limit. Smaller ones
 * always pass: a byte takes at most 80 bytes of memory (an empty object in a Set), and 96 are allowed at this size.
 */
const MAX_UNSCANNED_BYTES = 64 * 1024

type Kinds = readonly Serializer<unknown>[]

/** Accepts all thread and protocol names, for when this process scans a value outside a peer's frame. */
const ADMIT_ALL: WireAdmission = { place: () => true, protocol: () => true }

export class WireCodec {
  readonly #kinds: Kinds
  readonly #names: WireNames
  readonly #treeEncoder: TreeEncoder
  readonly #scan: WireScan
  readonly #encoder = new Encoder(false)
  readonly #flat: Packed = { bytes: new Uint8Array(1 + MAX_FLAT_MAP_BYTES), start: 0, end: 0, sealed: 0 }

  constructor(kinds: Kinds, from: unknown, names: WireNames) {
    this.#kinds = kinds
    this.#names = names
    this.#treeEncoder = new TreeEncoder(kinds, from, { names })
    this.#scan = new WireScan(kinds)
  }

  /** Encodes a value for another node. The result is valid until the next call. Throws NotSendable. */
  pack(value: unknown, isStored = false): Packed {
    const isPlain = typeof value === 'object' && value !== null && Object.getPrototypeOf(value) === Object.prototype
    const fields = isPlain ? fieldsOf(value) : undefined
    if (fields !== undefined) {
      const flat = this.#flat
      flat.start = 1
      flat.end = writeFlatMap(fields, flat.bytes, flat.start)
      if (flat.end >= 0) return this.#finish(flat, false, 0)
    }
    const tokens = this.#treeEncoder.encodeTree(value, fields, undefined, undefined, isStored)
    const { sealed, needsScan } = this.#treeEncoder
    return this.#finish(this.#encoder.tokens(tokens), needsScan || sealed > MAX_SEALED_DEPTH, sealed)
  }

  /** Re-encodes a tree parsed from the process-local format for another node. Modifies the tree, so do not share it. */
  transcode(tree: unknown, sharing?: Sharing): Packed {
    const marked = hasMarks(tree)
    if (marked) this.#translate(tree[1], sharing)
    return this.#finish(this.#encoder.tree(tree), marked, MAX_SEALED_DEPTH)
  }

  validate(bytes: Uint8Array): void {
    this.#scan.body(bytes, 0, bytes.length, ADMIT_ALL)
  }

  #finish(packed: Packed, needsScan: boolean, sealed: number): Packed {
    const { bytes, end } = packed
    const start = --packed.start
    bytes[start] = WIRE
    packed.sealed = sealed
    if (needsScan || end - start > MAX_UNSCANNED_BYTES) this.#check(bytes, start, end)
    return packed
  }
  #check(bytes: Uint8Array, start: number, end: number): void {
    try {
      this.#scan.body(bytes, start, end, ADMIT_ALL)
    } catch (error) {
      if (error instanceof BadFrame) throw new NotSendable('', `too much for another node to take: ${error.what}`)
      throw error
    }
  }

  /** Replaces the process-local ids inside a parsed value, such as those in actor refs, by names valid on any node. */
  #translate(node: unknown, sharing: Sharing | undefined): void {
    if (typeof node !== 'object' || node === null || ArrayBuffer.isView(node)) return
    if (!Array.isArray(node)) {
      for (const key in node) this.#translate((node as Record<string, unknown>)[key], sharing)
      return
    }
    // Another node gets a copy of shared bytes.
    if (node[0] === SHARED) return void node.splice(0, node.length, NATIVE + node[1], sharedBytes(node, sharing!))
    // User data cannot be mistaken for an encoded class instance (KIND), because arrays that look tagged are escaped.
    const wire = isMark(node[0]) && node[0] === KIND ? this.#kinds[node[1] as number]?.wire : undefined
    if (wire === undefined) for (const item of node) this.#translate(item, sharing)
    else node[2] = toWire(wire, node[2], this.#names)
  }
}

/** What a `Codec` needs to write for other nodes. It includes the encoder, so that only a node has to load this file. */
export interface WireDialect extends WireNames {
  readonly Encoder: typeof WireCodec
}

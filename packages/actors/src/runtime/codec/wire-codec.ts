// Values for other processes: the wire dialect. 0xc1, which msgpack never uses, then the lowered tree with its marks
// (marks.ts) as plain msgpack: no records, no extension but undefined, and what only this process knows by number in
// words (core/values/wire-form.ts). So a frame's values refer to nothing, and any node may keep them, or pass them on.
//
// Invariants: what is packed passes the scan that other processes make of it (wire-scan.ts), as it is refused here
// otherwise; transcoding works on the tree and raises nothing, as an end of a channel that is raised greets its home.
import { NotSendable } from '../../core/errors.ts'
import type { Packed } from '../../core/platform.ts'
import { MOST_SEALED } from '../../core/values/sealed.ts'
import type { TravelKind } from '../../core/values/sendable.ts'
import { toWire, type WireNames } from '../../core/values/wire-form.ts'
import { BadFrame } from './wire-bytes.ts'
import { Lowering } from './lower.ts'
import { isMark, KIND } from './marks.ts'
import { hasMarks } from './raise.ts'
import { Encoder } from './tokens.ts'
import { type Admission, WIRE, WireScan } from './wire-scan.ts'

/**
 * So short a body passes the scan, unless it is delicate: by the scan's estimate no byte takes more than 80 of memory
 * (an empty object in a Set), and 96 are allowed at this length.
 */
const SURE_BYTES = 64 * 1024

type Kinds = readonly TravelKind<unknown>[]

/** What this process says, it knows. */
const own: Admission = { place: () => true, protocol: () => true }

export class WireCodec {
  readonly #kinds: Kinds
  readonly #names: WireNames
  readonly #lowering: Lowering
  readonly #scan: WireScan
  readonly #encoder = new Encoder(false)

  constructor(kinds: Kinds, from: unknown, names: WireNames) {
    this.#kinds = kinds
    this.#names = names
    this.#lowering = new Lowering(kinds, from, { names })
    this.#scan = new WireScan(kinds)
  }

  /** Valid until the next call. Throws NotSendable. */
  pack(value: unknown): Packed {
    const tokens = this.#lowering.lower(value)
    const { sealed, delicate } = this.#lowering
    return this.#finish(this.#encoder.tokens(tokens), delicate || sealed > MOST_SEALED, sealed)
  }

  /** The same of a tree that was packed for the threads of this process, and is this call's own. */
  transcode(tree: unknown): Packed {
    const marked = hasMarks(tree)
    if (marked) this.#translate(tree[1])
    return this.#finish(this.#encoder.tree(tree), marked, MOST_SEALED)
  }

  #finish(packed: Packed, delicate: boolean, sealed: number): Packed {
    const { bytes, end } = packed
    const start = --packed.start
    bytes[start] = WIRE
    packed.sealed = sealed
    if (delicate || end - start > SURE_BYTES) this.#check(bytes, start, end)
    return packed
  }
  #check(bytes: Uint8Array, start: number, end: number): void {
    try {
      this.#scan.body(bytes, start, end, own)
    } catch (error) {
      if (error instanceof BadFrame) throw new NotSendable('', `too much for another node to take: ${error.what}`)
      throw error
    }
  }

  /** Says in words, in the marks of a tree, what is numbers of this process. */
  #translate(node: unknown): void {
    if (typeof node !== 'object' || node === null || ArrayBuffer.isView(node)) return
    if (!Array.isArray(node)) {
      for (const key in node) this.#translate((node as Record<string, unknown>)[key])
      return
    }
    // an item of another mark that looks like one of a kind is not: the first item of a mark is a string, and escaped
    const wire = isMark(node[0]) && node[0] === KIND ? this.#kinds[node[1] as number]?.wire : undefined
    if (wire === undefined) for (const item of node) this.#translate(item)
    else node[2] = toWire(wire, node[2], this.#names)
  }
}

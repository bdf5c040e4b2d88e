// Jump consistent hash (Lamping and Veach, 2014). Nodes are numbered, and a 64-bit key jumps from number to number as
// if the ring were growing, until it would pass the end. It needs no table, and gives the most even shares.
//
// Nodes are numbered in the given order, so all callers must use the same order. A joining node gets the last number,
// and keys move only to it. A leaving node's number goes to the last node, so the keys of both move. There are no
// weights. The rest of a key's preference list comes from rendezvous hashing.
//
// The generator multiplies in 32-bit halves, because JavaScript's 64-bit integers are heap objects.
import type { Digest, Hash } from '../hash/hash.ts'
import type { Key } from '../hash/key-bytes.ts'
import type { RingNode } from '../node.ts'
import { Rendezvous } from './rendezvous.ts'
import { RingError, formatValue } from '../ring-error.ts'

// The halves of the generator's multiplier, 2862933555777941757.
const FACTOR_HI = 0x27bb2ee6
const FACTOR_LO = 0x87b0b0fd

/** Returns the bucket of the 64-bit key (hi, lo), from 0 to `buckets` - 1. */
export function jump(hi: number, lo: number, buckets: number): number {
  let bucket = -1
  for (let next = 0; next < buckets;) {
    bucket = next
    const product = Math.imul(lo, FACTOR_LO)
    hi = (Math.imul(hi, FACTOR_LO) + Math.imul(lo, FACTOR_HI) + upper(lo, FACTOR_LO) + (product === -1 ? 1 : 0)) | 0
    lo = (product + 1) | 0
    next = Math.floor((bucket + 1) * (2 ** 31 / ((hi >>> 1) + 1)))
  }
  return bucket
}

/** Returns the upper 32 bits of the 64-bit product a * b, computed from 16-bit halves. */
function upper(a: number, b: number): number {
  const aHi = a >>> 16
  const aLo = a & 0xffff
  const bHi = b >>> 16
  const bLo = b & 0xffff
  const middle = aHi * bLo + ((aLo * bLo) >>> 16) // below 2^32
  const other = aLo * bHi + (middle & 0xffff) // also below 2^32
  return (Math.imul(aHi, bHi) + (middle >>> 16) + (other >>> 16)) | 0
}

export class Jump {
  readonly #hash: Hash
  readonly #nodes: number
  readonly #others: Rendezvous
  readonly #digest: Digest = { hi: 0, lo: 0 }

  constructor(nodes: readonly RingNode[], hash: Hash) {
    const { id, weight } = nodes.find(node => node.weight !== nodes[0]!.weight) ?? nodes[0]!
    if (weight !== nodes[0]!.weight) {
      const what = `node ${formatValue(id)} has the weight ${weight}, and node ${formatValue(nodes[0]!.id)} has ${nodes[0]!.weight}`
      throw new RingError('bad-node', `${what}: jump knows no weights. Use another strategy, or give all the same`)
    }
    this.#hash = hash
    this.#nodes = nodes.length
    this.#others = new Rendezvous(nodes, hash)
  }

  get bytes(): number {
    return this.#others.bytes
  }
  owner(key: Key): number {
    const digest = this.#digest
    this.#hash.digest(key, digest)
    return jump(digest.hi, digest.lo, this.#nodes)
  }
  prefer(key: Key, take: (node: number) => boolean): void {
    const first = this.owner(key)
    if (take(first)) return
    this.#others.prefer(key, node => node !== first && take(node))
  }
}

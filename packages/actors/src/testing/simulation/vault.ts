// The vault of a simulated thread. Like a real one it outlives the thread, and its records are complete whenever the
// thread is lost.
//
// The vault has the same size limit, but counts only the bytes of its records.
import type { ActorNumbers, VaultRecordKind, Vault, VaultRecord } from '../../core/platform.ts'

export class SimVault implements Vault {
  readonly #maxBytes: number
  readonly #records = new Map<number, VaultRecord>()
  #handles = 0
  bytes = 0

  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes
  }

  put(
    record: number,
    kind: VaultRecordKind,
    actor: ActorNumbers,
    bytes: Uint8Array,
    start: number,
    end: number,
  ): number {
    const old = this.#records.get(record)
    const grown = this.bytes + (end - start) - (old?.bytes.length ?? 0)
    if (grown > this.#maxBytes) return 0
    const { home, birth, serial, protocol } = actor
    const handle = record === 0 ? ++this.#handles : record
    const copy = bytes.slice(start, end)
    this.#records.set(handle, { kind, handle, home, birth, serial, protocol: protocol.number, bytes: copy })
    this.bytes = grown
    return handle
  }
  drop(record: number): void {
    this.bytes -= this.#records.get(record)!.bytes.length
    this.#records.delete(record)
  }

  [Symbol.iterator](): Iterator<VaultRecord> {
    return [...this.#records.values()][Symbol.iterator]()
  }
  empty(): void {
    this.#records.clear()
    this.bytes = 0
  }
}

// The folder of a backup. It has one store for each node, at the path where that node expects it.
//
// Invariants:
// - The folder gets its final name only when it is complete and synced. A failed backup is removed.
// - Its stores are marked as copies (log/rollback.ts).
import { existsSync, rmSync } from 'node:fs'
import { dirname, join, resolve } from 'node:path'
import { makeDirectory, renameWithRetry, syncDirectory } from '@troupe/actors/hosting'
import { openStore } from './open-store.ts'
import type { Store } from './store.ts'

export class BackupFolder {
  readonly path: string
  /** The folder's temporary path, until the backup is complete. */
  readonly part: string
  readonly #stores = new Map<string, Promise<Store>>()

  constructor(path: string) {
    this.path = resolve(path)
    this.part = `${this.path}.part`
  }
  get isThere(): boolean {
    return existsSync(this.path)
  }
  get nodes(): string[] {
    return [...this.#stores.keys()].toSorted()
  }
  /** Removes what an interrupted backup has left. */
  begin(): void {
    rmSync(this.part, { recursive: true, force: true })
  }
  storeOf(node: string): Promise<Store> {
    const store = this.#stores.get(node) ?? openStore(join(this.part, node, 'replicas'), { reserve: 0 })
    this.#stores.set(node, store)
    return store
  }
  async finish(): Promise<void> {
    for (const store of await Promise.all(this.#stores.values())) {
      // sync first, so that the store knows all its logs before it marks them as backup copies, which may be out of
      // date
      await store.sync()
      store.doubt()
      await store.sync()
    }
    await this.#close()
    makeDirectory(this.part)
    await renameWithRetry(this.part, this.path)
    syncDirectory(dirname(this.path))
  }
  async discard(): Promise<void> {
    await this.#close()
    rmSync(this.part, { recursive: true, force: true })
  }
  async #close(): Promise<void> {
    for (const opened of await Promise.allSettled(this.#stores.values()))
      if (opened.status === 'fulfilled') await opened.value.close()
  }
}

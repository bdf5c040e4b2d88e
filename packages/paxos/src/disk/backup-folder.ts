// The folder of a backup: a store for each node, where that node looks for one.
//
// Invariants: it gets its name only when all is in it, and synced; what did not become one is removed. Its stores say
// that they are copies (log/rollback.ts).
import { existsSync, rmSync } from 'node:fs'
import { dirname, join, resolve } from 'node:path'
import { makeDirectory, renameWithRetry, syncDirectory } from '@troupe/actors/hosting'
import { openStore } from './open-store.ts'
import type { Store } from './store.ts'

export class BackupFolder {
  readonly path: string
  /** Its name until it is complete. */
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
      await store.sync() // so that it knows all of its logs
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

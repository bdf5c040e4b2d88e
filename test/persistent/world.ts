// The world outside the store, for actors on any thread or in any process: a log of effects, and gates at which code
// waits for the test.
//
// Invariant: both are files of one folder, so they survive a kill and no transaction takes them back.
import { appendFileSync, existsSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'

const POLL_MS = 20

export class World {
  readonly folder: string

  constructor(folder: string) {
    this.folder = folder
  }

  record(effect: string): void {
    appendFileSync(join(this.folder, 'effects'), `${effect}\n`)
  }
  get effects(): string[] {
    const file = join(this.folder, 'effects')
    return existsSync(file) ? readFileSync(file, 'utf8').split('\n').slice(0, -1) : []
  }

  /** Records `at GATE`, and waits until that gate is open. */
  async arriveAt(gate: string, signal?: AbortSignal): Promise<void> {
    this.record(`at ${gate}`)
    while (!existsSync(join(this.folder, gate))) await sleep(POLL_MS, undefined, { signal })
  }
  open(gate: string): void {
    writeFileSync(join(this.folder, gate), '')
  }
}

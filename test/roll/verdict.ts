// Checks the history of a roll, entry by entry.
import type { Entry } from './history.ts'

export class Verdict {
  readonly violations: string[] = []
  readonly warnings: string[] = []
  /** For each workload, how many of its operations have ended. */
  readonly progress: Map<string, number> = new Map()
  /** By workload and item. A receiver may record an item before its sender does. */
  readonly #accepted = new Set<string>()
  readonly #delivered = new Set<string>()
  readonly #lastCount = new Map<string, number>()
  #lastToken = -1n
  #heldToken: string | undefined

  add([kind, workload, value]: Entry): void {
    const item = `${workload}: ${value}`
    switch (kind) {
      case 'failure':
        return void this.violations.push(item)
      case 'warning':
        return void this.warnings.push(item)
      case 'accepted':
        return void this.#accepted.add(item)
      case 'locked':
        if (this.#heldToken !== undefined) this.violations.push(`${item} was granted while ${this.#heldToken} was held`)
        if (BigInt(value) <= this.#lastToken) this.violations.push(`${item} came after ${this.#lastToken}`)
        this.#lastToken = BigInt(value)
        this.#heldToken = value
        return
      case 'unlocked':
        if (this.#heldToken === value) this.#heldToken = undefined
        break
      case 'delivered':
        if (this.#delivered.has(item)) this.violations.push(`${item} was delivered again`)
        this.#delivered.add(item)
        break
      case 'counted': {
        const last = this.#lastCount.get(workload) ?? 0
        if (Number(value) !== last + 1) this.violations.push(`${item} came after ${last}`)
        this.#lastCount.set(workload, Number(value))
        break
      }
      case 'progress':
        break
    }
    this.progress.set(workload, (this.progress.get(workload) ?? 0) + 1)
  }

  /** Returns the items that only one side has recorded. Each is a violation once all work has ended. */
  unmatched(): string[] {
    const lost = [...this.#accepted].filter(item => !this.#delivered.has(item))
    const unconfirmed = [...this.#delivered].filter(item => !this.#accepted.has(item))
    return [...lost.map(item => `${item} was lost`), ...unconfirmed.map(item => `${item} was never confirmed`)]
  }
}

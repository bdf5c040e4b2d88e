// The simulated disk, with the faults that only the tests of the store and of replicas need.
import { SimDisk as Disk } from '@troupe/actors/internal'
import type { Random } from '../fixtures/random.ts'

export class SimDisk extends Disk {
  readonly #random: Random

  constructor(random: Random, later?: (run: () => void) => void) {
    super(random, later)
    this.#random = random
  }
  /** All that happens in `run` is done when it ends. */
  atOnce(run: () => void): void {
    const { later } = this
    const calls: (() => void)[] = []
    this.later = call => calls.push(call)
    run()
    while (calls.length > 0) calls.shift()!()
    this.later = later
  }
  /**
   * Bytes of a log are others now, but not all up to its end: that would look like a crash. Gives in which file, if
   * there is one.
   */
  damage(length: number): string | undefined {
    const logs = [...this.files].filter(([name, { now }]) => name.endsWith('.log') && now.length > 0)
    if (logs.length === 0) return undefined
    const [name, file] = this.#random.pick(logs)
    // what lies behind is room for more
    const end = file.now.findLastIndex(byte => byte !== 0) + 1
    const at = this.#random.below(Math.max(1, end - length))
    const bytes = file.now.slice(at, Math.min(at + length, end - 50)).map(byte => byte ^ (1 + this.#random.below(255)))
    if (bytes.length === 0) return undefined
    file.patch({ at, bytes })
    file.sync({ at, bytes })
    return name
  }
}

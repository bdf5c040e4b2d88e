// Checks the replies that callers have received. A refused call may or may not have run, so it proves nothing.

/** The lease of the one lock that all callers ask for. Nobody releases it. */
export const LEASE_MS = 60_000

/** The lock was granted at some time between `askedAt` and `repliedAt`. */
interface Grant {
  readonly askedAt: number
  readonly repliedAt: number
}

export class Checker {
  readonly violations: string[] = []
  readonly #longestLists = new Map<string, readonly number[]>()
  readonly #restartable = new Set<string>()
  #grants: Grant[] = []
  /** True while a write may reach only disks that have an older copy, because another node is down. */
  isExposed = false
  /** By group: the length of its list before its first exposed write. */
  readonly #safeLengths = new Map<string, number>()
  readonly #exposedGrants = new Set<Grant>()

  /** The operator has deleted `group` with its keys, or, without it, has given up the groups on lost disks. */
  mayRestart(group = ''): void {
    for (const name of this.#longestLists.keys()) if (name.startsWith(group)) this.#restartable.add(name)
    if ('locks'.startsWith(group)) this.#grants.length = 0
  }

  /** The operator has restored two disks without waiting for `canStop`, and so may have destroyed the exposed writes. */
  mayLoseExposed(): void {
    for (const [group, length] of this.#safeLengths)
      this.#longestLists.set(group, this.#longestLists.get(group)!.slice(0, length))
    this.#grants = this.#grants.filter(grant => !this.#exposedGrants.has(grant))
  }

  /** Each write appends a unique number and returns the whole list, so one of any two replies must extend the other. */
  appended(group: string, list: readonly number[]): void {
    const longest = this.#longestLists.get(group) ?? []
    const fork = list.findIndex((write, at) => at < longest.length && write !== longest[at])
    const lists = `${group} had [${longest.join()}] and answers [${list.join()}]`
    if (fork === 0 && this.#restartable.delete(group)) this.#longestLists.set(group, list)
    else if (fork === 0) this.violations.push(`started empty: ${lists}`)
    else if (fork > 0) this.violations.push(`lost write: ${lists}`)
    else if (new Set(list).size < list.length) this.violations.push(`repeated write: ${lists}`)
    else if (list.length > longest.length) {
      if (this.isExposed && !this.#safeLengths.has(group)) this.#safeLengths.set(group, longest.length)
      this.#longestLists.set(group, list)
    }
  }

  granted(grant: Grant): void {
    const other = this.#grants.find(({ askedAt }) => grant.repliedAt < Math.min(askedAt, grant.askedAt) + LEASE_MS)
    if (other !== undefined)
      this.violations.push(`two holders: granted at ${other.repliedAt.toFixed()} and ${grant.repliedAt.toFixed()} ms`)
    this.#grants.push(grant)
    if (this.isExposed) this.#exposedGrants.add(grant)
  }
}

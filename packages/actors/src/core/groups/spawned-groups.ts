// The keyed groups that have been spawned in the cluster, from which `ctx.group` answers without waiting.
//
// Each is a reserved name in the table of method names. The threads of a process share that table, and nodes of all
// releases pass its entries on ahead of any message. So a node that has just joined knows each group before it is given
// an actor, even if its own program has not spawned that group yet.
//
// Invariant: the entries keep within a peer's limits for that table, which would otherwise end the link.
import { KeyedRefs } from '../actors/keyed-ref.ts'
import type { LiveActor } from '../actors/live-actor.ts'
import { type BehaviorValue, notABehavior, persistence, source } from '../behaviors/definition.ts'
import type { Protocol } from '../behaviors/protocol.ts'
import { joinLayers, layersIn } from '../behaviors/traits.ts'
import { InvalidCall } from '../errors.ts'
import type { GroupThread } from './thread.ts'

/** Nodes exchange entries, so their form is fixed: this, and then the names of proxy, behavior and group, one a line. */
const PREFIX = '~group\n'
const MAX_ENTRY_CHARS = 4_096
const MAX_TABLE_NAMES = 8_192

interface Entry {
  readonly group: string
  readonly proxy: string
  /** The name of the keys' behavior, and of each behavior inside it: `persistent(cart)`, `cart`. */
  readonly behaviors: readonly string[]
}

/** Returns a behavior's name, and the names that remain as its wrappers are taken off. */
export function namesWithin(behavior: Protocol | string): string[] {
  return layersIn(behavior).map((_, at, layers) => joinLayers(layers.slice(at)))
}

export const defaultGroupName = (behavior: BehaviorValue): string => behavior[persistence]?.name ?? behavior.name

export class SpawnedGroups {
  readonly #core: GroupThread
  /** The entries, under each of their `behaviors`. */
  readonly #entries = new Map<string, Entry[]>()
  /** The newest protocol of each name, with proxies apart. */
  readonly #protocols = new Map<string, Protocol>()
  readonly #names = new Set<string>()
  readonly #scanned = { methods: 0, protocols: 0 }

  constructor(core: GroupThread) {
    this.#core = core
  }

  announce({ group, protocol }: KeyedRefs): void {
    this.#add(group.protocol.name, protocol.name, group.name)
  }
  /** Announces a group for `has` alone. `ctx.group` does not find it by this. */
  announceName(group: string): void {
    this.#add('', '', group)
  }
  #add(...names: [proxy: string, behavior: string, group: string]): void {
    const { methods } = this.#core.platform
    const entry = PREFIX + names.join('\n')
    if (entry.length <= MAX_ENTRY_CHARS && methods.length < MAX_TABLE_NAMES) methods.intern(entry)
  }

  /** False if no node has announced a group that goes by this name. */
  has(name: string): boolean {
    this.#scan()
    return this.#names.has(name) || this.#scanned.methods >= MAX_TABLE_NAMES
  }

  /** Like `find`, and throws InvalidCall if there is no such group. */
  handle(behavior: BehaviorValue, name: string | undefined, owner: LiveActor): KeyedRefs {
    if (behavior?.[source] === undefined) throw new InvalidCall(notABehavior('ctx.group', behavior))
    const found = this.find(behavior, name, owner)
    if (found !== undefined) return found
    throw new InvalidCall(`ctx.group: ${this.#explain(behavior.name, name ?? defaultGroupName(behavior))}`)
  }

  /** Without `name`, only a group that is named after its behavior counts, however many others there are by then. */
  find(behavior: BehaviorValue, name: string | undefined, owner: LiveActor | undefined): KeyedRefs | undefined {
    this.#scan()
    const all = this.#entries.get(behavior.name) ?? []
    const wanted = name ?? defaultGroupName(behavior)
    let found = all.filter(({ group }) => group === wanted)
    if (found.length === 0 && name === undefined)
      found = all.filter(({ group, behaviors }) => behaviors.includes(group))
    if (found.length !== 1) return undefined
    const [{ group, proxy, behaviors }] = found as [Entry]
    const proxies = this.#core.groups.get(this.protocolNamed(proxy, true)!, group)
    return new KeyedRefs(proxies, this.protocolNamed(behaviors[0]!)!, owner)
  }

  #explain(behavior: string, wanted: string): string {
    const all = this.#entries.get(behavior) ?? []
    if (this.#scanned.methods >= MAX_TABLE_NAMES)
      return `'${wanted}' is not among the first ${MAX_TABLE_NAMES} groups and handlers; pass its handle as an argument`
    if (all.length === 0) return `no group of '${behavior}' has been spawned; spawn it with sharded(…) first`
    const names = all.slice(0, 10).map(({ group }) => `'${group}'`)
    return `'${wanted}' does not name one group of '${behavior}'; pass a name as the second argument: ${names.join(', ')}`
  }

  #scan(): void {
    const { methods } = this.#core.platform
    const scanned = this.#scanned
    while (scanned.methods < methods.length) {
      const text = methods.text(scanned.methods++)
      if (!text.startsWith(PREFIX)) continue
      const [, proxy = '', behavior = '', ...lines] = text.split('\n')
      const entry = { group: lines.join('\n'), proxy, behaviors: namesWithin(behavior) }
      for (const name of entry.behaviors.includes(entry.group) ? entry.behaviors : [entry.group]) this.#names.add(name)
      if (behavior === '') continue
      for (const name of entry.behaviors) this.#entries.set(name, [...(this.#entries.get(name) ?? []), entry])
    }
  }

  /** Returns the newest protocol of this name that the process knows. */
  protocolNamed(name: string, isProxy = false): Protocol | undefined {
    const { protocols } = this.#core.platform
    const scanned = this.#scanned
    while (scanned.protocols < protocols.length) {
      const protocol = this.#core.behaviors.protocol(scanned.protocols++)
      const key = `${protocol.routesKeys} ${protocol.name}`
      const known = this.#protocols.get(key)
      if (known === undefined || protocol.isNewerThan(known)) this.#protocols.set(key, protocol)
    }
    return this.#protocols.get(`${isProxy} ${name}`)
  }
}

// Converts refs and handles of groups to the names that stored values hold, and back. The names are a stored format:
//
//   persistent group   [group]                    one of its keys   [group, key]
//   any other group    [group, proxy, behavior]   one of its keys   [group, key, proxy, behavior]
//
// Invariant: a ref to a persistent group can be rebuilt before the program has spawned that group, or loaded its code.
import { HostKeyRef } from '../../core/actors/host-key-ref.ts'
import { KeyedRefs, RoutedRef, STOP_KEY } from '../../core/actors/keyed-ref.ts'
import type { LiveActor } from '../../core/actors/live-actor.ts'
import { ONCE, WAKE } from '../../core/behaviors/built-in.ts'
import { allDefined } from '../../core/behaviors/definition.ts'
import type { Protocol, ProtocolData } from '../../core/behaviors/protocol.ts'
import { InvalidCall } from '../../core/errors.ts'
import type { RefHooks } from '../../store/values.ts'
import type { StoringThread } from '../thread.ts'

/** One thread's knowledge of the groups that stored refs lead to. */
export class StoredRefs {
  readonly #core: StoringThread
  /** The persistent groups that this thread has opened or hosts, as handles without an owner. */
  readonly groups = new Map<string, KeyedRefs>()

  constructor(core: StoringThread) {
    this.#core = core
  }

  /** Returns the hooks for `encode` and `decode`. Decoded refs send in the name of `owner`. */
  hooks(owner: LiveActor | undefined): RefHooks {
    return { nameOf, refTo: name => this.#refTo(name, owner) }
  }

  /** Returns the handle of a persistent group. One that this thread does not know is reached like those it knows. */
  group(name: string): KeyedRefs {
    const known = this.groups.get(name)
    if (known !== undefined) return known
    const proxy = this.groups.values().next().value?.group.protocol
    if (proxy === undefined)
      throw new InvalidCall(`a stored ref leads to '${name}', which this program has not spawned`)
    const protocol =
      this.#core.groups.spawned.protocolNamed(`persistent(${name})`) ??
      this.#placeholder(`persistent(${name})`, [ONCE, WAKE])
    return new KeyedRefs(this.#core.groups.get(proxy, name), protocol, undefined)
  }

  #refTo(name: readonly string[], owner: LiveActor | undefined): KeyedRefs | RoutedRef {
    const { group, protocol } = name.length <= 2 ? this.group(name[0]!) : this.#otherGroup(name)
    const handle = new KeyedRefs(group, protocol, owner)
    return name.length % 2 === 0 ? handle.at(name[1]!) : handle
  }
  #otherGroup(name: readonly string[]): KeyedRefs {
    const [group, proxyName, behaviorName] = [name[0]!, name.at(-2)!, name.at(-1)!]
    const defined = (): Protocol | undefined => {
      const behavior = allDefined().find(one => one.name === proxyName && STOP_KEY in one.handlers)
      return behavior && this.#core.behaviors.protocolOf(behavior)
    }
    const proxy = this.#core.groups.spawned.protocolNamed(proxyName, true) ?? defined()
    if (proxy === undefined)
      throw new InvalidCall(
        `a stored ref leads to '${group}': spawn that group before the persistent one that refers to it`,
      )
    const protocol = this.#core.groups.spawned.protocolNamed(behaviorName) ?? this.#placeholder(behaviorName, [])
    return new KeyedRefs(this.#core.groups.get(proxy, group), protocol, undefined)
  }

  /** A protocol without the user's handlers. A ref of a group sends the names of methods, so it can call any. */
  #placeholder(name: string, methods: readonly string[]): Protocol {
    const { platform, behaviors } = this.#core
    const data: ProtocolData = { name, version: 0, methods }
    return behaviors.protocol(platform.protocols.intern(JSON.stringify(data)))
  }
}

function nameOf(value: object): readonly string[] | undefined {
  if (!(value instanceof RoutedRef || value instanceof KeyedRefs) || value instanceof HostKeyRef) return undefined
  const { group, protocol } = value
  const name = value instanceof RoutedRef ? [group.name, value.key] : [group.name]
  return protocol.isPersistent ? name : [...name, group.protocol.name, protocol.name]
}

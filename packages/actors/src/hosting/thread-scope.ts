// The caller of what Troupe looks up, spawns and asks for itself: code outside of actors, on any thread.
import { SystemScope } from '../core/context/scope.ts'
import type { ContextThread } from '../core/context/thread.ts'
import { scopeOwner } from '../core/turns/scope-owner.ts'
import type { Sends } from './host.ts'

class ThreadScope extends SystemScope {
  readonly #core: ContextThread
  constructor(core: ContextThread) {
    super()
    this.#core = core
  }
  protected get isClosing(): boolean {
    return this.#core.phase.isStoppingAll
  }
  [scopeOwner](): ContextThread {
    return this.#core
  }
}

export const threadScope = (core: ContextThread): Sends => new ThreadScope(core) as unknown as Sends

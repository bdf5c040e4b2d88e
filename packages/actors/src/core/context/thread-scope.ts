// The caller of what Troupe looks up, spawns and asks for itself: code outside of actors, on any thread.
import { scopeOwner } from '../turns/scope-owner.ts'
import { SystemScope } from './scope.ts'
import type { ContextThread } from './thread.ts'

export class ThreadScope extends SystemScope {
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

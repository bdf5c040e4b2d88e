// The scope from which Troupe's own code outside of actors spawns, looks up and asks, on any thread.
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

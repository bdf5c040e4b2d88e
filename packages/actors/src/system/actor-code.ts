// On a host thread, tells the code of actors from the top level of a program that was loaded for its behaviors.
//
// Invariant: only certain cases count as an actor's. A program may reach its `createSystem` long after it has loaded.
import { AsyncLocalStorage } from 'node:async_hooks'
import type { ChannelThread } from '../core/channels/thread.ts'
import { awaitsOwnPromise } from '../core/thread/waiting.ts'
import { callTracking, isLoadingModule, NO_SYSTEM_IN_CALL } from '../runtime/modules/host-mark.ts'
import { isAsyncContextCheap } from '../runtime/threads/async-context.ts'

/** Call it right before the platform is created, whose async context all turns inherit. */
export function trackActorCode(coreOf: () => ChannelThread): void {
  if (isAsyncContextCheap) {
    const context = new AsyncLocalStorage<boolean>()
    context.enterWith(true)
    callTracking.isInCall = () => context.getStore() === true
    callTracking.outsideCalls = load => context.run(false, load)
    return
  }
  let hasWarned = false
  callTracking.isInCall = () => coreOf().scheduler.running && !isLoadingModule()
  callTracking.onLateHalt = () => {
    if (hasWarned || !awaitsOwnPromise(coreOf())) return
    hasWarned = true
    const text = `a call on a worker thread will never resolve. If an actor has made it: ${NO_SYSTEM_IN_CALL}`
    coreOf().emit('log', { actor: 'createSystem', level: 'warn', text, data: undefined })
  }
}

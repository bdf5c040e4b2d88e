// A host thread: the task that Piscina runs in each worker of a system, for as long as the system lives.
//
// Invariants: an unhandled rejection is an event, and the fault of its actor where only one can have caused it; it
// never ends the thread. The task ends when the first thread has said that the system is closed, or is gone itself; a
// thread that another has taken the place of ends with its worker.
import { WakePorts } from '../runtime/lanes/wake-ports.ts'
import { NodePlatform, pathsFor } from '../runtime/threads/node-platform.ts'
import type { HostTask } from '../runtime/threads/workers.ts'
import { blame } from '../core/supervision/lifecycle.ts'
import { coreMaker } from './tracing.ts'

export async function host({
  thread,
  inherits,
  quarantined,
  upgrades,
  parts,
  limits,
  coreFrom,
  wakePort,
}: HostTask): Promise<void> {
  const makeCore = await coreMaker(coreFrom)
  const platform = new NodePlatform(parts, thread, undefined, await pathsFor(parts.node))
  const core = makeCore(platform, limits)
  process.on('unhandledRejection', reason => blame(core, reason))
  const inOrder = await new Promise<boolean>(done => {
    platform.onGone = (other, inOrder) => {
      core.lostThread(other, undefined, inOrder)
      if (other === 0) done(false)
    }
    platform.onHeir = (lost, heir) => core.heir(lost, heir)
    core.onEnd = done
    platform.start(core, wakePort && new WakePorts().add(0, wakePort))
    void core.upgrades.begin(upgrades)
    core.takeover.begin(inherits, quarantined)
  })
  await core.flushSpans()
  platform.close()
  // the pool would give this worker another task, and it has loaded old code: the first thread ends it
  if (inOrder) await new Promise<never>(() => {})
}

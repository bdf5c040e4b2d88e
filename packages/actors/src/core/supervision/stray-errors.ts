// Reports the errors that no turn has caught: unhandled rejections, and uncaught exceptions on a worker thread. They
// become system events, and fail no actor, as nothing shows which actor has caused them.
import { takeHarmless } from '../actors/harmless-rejections.ts'
import { isReaderLeft } from '../channels/stream.ts'
import type { SupervisionThread } from './thread.ts'

/** Limits the reports of uncaught exceptions, or a callback that throws in a loop would flood the main thread. */
const MAX_EXCEPTIONS_PER_SECOND = 100

export function reportUnhandledRejection(core: SupervisionThread, reason: unknown): void {
  if (!isReaderLeft(reason) && !takeHarmless(core.platform, reason)) emitUncaughtError(core, reason)
}

/** Returns the listener for a thread's uncaught exceptions. */
export function createExceptionReporter(core: SupervisionThread): (error: unknown) => void {
  let count = 0
  const endSecond = (): void => {
    const omitted = count - MAX_EXCEPTIONS_PER_SECOND
    count = 0
    if (omitted > 0) emitUncaughtError(core, new Error(`${omitted} more exceptions were not caught within a second`))
  }
  return error => {
    if (count++ === 0) core.later(1_000, endSecond)
    if (count <= MAX_EXCEPTIONS_PER_SECOND) emitUncaughtError(core, error)
  }
}

function emitUncaughtError(core: SupervisionThread, error: unknown): void {
  core.emit('unhandledRejection', { thread: core.platform.thread, error: core.failures.portable(error) })
}

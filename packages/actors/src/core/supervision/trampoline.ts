// Runs continuations one after the other instead of one inside the other. The stop of a child finishes the stop of its
// parent, which finishes that of the grandparent. As nested calls, a deep tree would overflow the stack.
//
// Invariant: every continuation has run when the outermost call returns, so nothing is kept between calls.

const pending: (() => void)[] = []
let isRunning = false

/** Runs `continuation` now or, if called from another continuation, after that returns, so the stack stays flat. */
export function runUnnested(continuation: () => void): void {
  pending.push(continuation)
  if (isRunning) return
  isRunning = true
  try {
    while (pending.length > 0) pending.shift()!()
  } finally {
    isRunning = false
  }
}

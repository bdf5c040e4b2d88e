// Marks errors whose unhandled rejection is no fault, such as the refusals that a workflow's steps throw.

const harmless = new WeakSet<object>()

/** Returns the error, which from now on neither faults an actor nor ends the process if nothing handles it. */
export function mayGoUnhandled<E extends Error>(error: E): E {
  harmless.add(error)
  return error
}

export const isHarmless = (reason: unknown): boolean => harmless.has(reason as object)

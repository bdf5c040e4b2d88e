// Values that all actors of a thread share, such as a limit on what they do at a time. For packages.
//
// Invariant: a value belongs to one thread of one system, and ends with it.
import { receiver, type Sends } from './host.ts'

/**
 * Declares a thread-local value, at module level. The returned function gets the value of the caller's thread, which
 * `make` creates on first use.
 */
export function perThread<T>(make: () => T): (by: Sends) => T {
  const values = new WeakMap<object, T>()
  return by => {
    const { core } = receiver(by)
    if (!values.has(core)) values.set(core, make())
    return values.get(core)!
  }
}

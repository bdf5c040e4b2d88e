// Supplies Node's timers and randomness to a select without channels, which belongs to no system
// (core/channels/select/select.ts).
//
// Invariant: a delay above Node's maximum timeout is split into several timeouts.
import { bareClock } from '../../core/channels/select/select.ts'

/** The longest timeout that Node.js supports, in ms. */
const MAX_TIMEOUT_MS = 2 ** 31 - 1
bareClock.after = (ms, fire) => {
  let left = ms
  let timeout: NodeJS.Timeout
  const arm = (): void => {
    const part = Math.min(left, MAX_TIMEOUT_MS)
    left -= part
    timeout = setTimeout(left > 0 ? arm : fire, part)
  }
  arm()
  return () => clearTimeout(timeout)
}
bareClock.random = () => Math.random()

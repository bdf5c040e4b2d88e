// What Troupe uses of `node:timers/promises`, on the timers of real-time.ts. The build puts it in that module's place.
import type { TimerOptions } from 'node:timers'
import * as real from './real-time.ts'

export function setTimeout<T = void>(ms: number, value?: T, { ref = true, signal }: TimerOptions = {}): Promise<T> {
  return new Promise((resolve, reject) => {
    const abort = (): void => {
      real.clearTimeout(timer)
      reject(new DOMException('The operation was aborted', 'AbortError'))
    }
    const timer = real.setTimeout(() => {
      signal?.removeEventListener('abort', abort)
      resolve(value as T)
    }, ms)
    if (!ref) timer.unref()
    if (signal?.aborted === true) abort()
    else signal?.addEventListener('abort', abort, { once: true })
  })
}

export function setImmediate<T = void>(value?: T): Promise<T> {
  return new Promise(resolve => real.setImmediate(resolve, value as T))
}

// Finds the line of the user's code that has called an intercepted global, such as `crypto.randomBytes`.
import { fileURLToPath } from 'node:url'

/** How many stack frames are searched for the user's own code, if a library has made the call. */
const MAX_STACK_FRAMES = 40

/** The file and line of the user's code that has led to a call, or undefined if `console` itself has made it. */
export function callerOf(interceptor: (...args: never[]) => unknown): string | undefined {
  const { stackTraceLimit } = Error
  const trace = { stack: '' }
  Error.stackTraceLimit = MAX_STACK_FRAMES
  Error.captureStackTrace(trace, interceptor)
  Error.stackTraceLimit = stackTraceLimit
  const places = Array.from(
    trace.stack.matchAll(/^\s+at (?:async )?(?:.*? \()?(.+:\d+:\d+)\)?$/gm),
    ([, place]) => place!,
  )
  if (places.some(place => place.startsWith('node:internal/console/'))) return undefined
  const outsideNode = places.filter(place => !place.startsWith('node:'))
  const place = outsideNode.find(one => !one.includes('node_modules')) ?? outsideNode[0]
  // a test runner may add a query to the URL of a module
  return place?.replace(/^file:.+(?=:\d+:\d+$)/, url => fileURLToPath(url))
}

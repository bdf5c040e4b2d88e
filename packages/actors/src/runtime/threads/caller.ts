// Names the line of the user's code that has called a replaced global.
import { fileURLToPath } from 'node:url'

/** How many frames are searched for the user's own code, below a library that has made the call. */
const MAX_STACK_FRAMES = 40

/** Returns the place in the user's code that has led to a call, or undefined if the console stamps a line with it. */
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

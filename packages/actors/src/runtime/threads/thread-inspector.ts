// Looks into the threads of this process through V8's inspector, which interrupts even one that is blocked.
//
// Invariants:
// - No port is opened, and no thread is paused.
// - Each command ends within its timeout. A thread that is in a native call answers none.
import { Session } from 'node:inspector'
import { fileURLToPath } from 'node:url'
import { isMainThread } from 'node:worker_threads'

export interface InspectedThread {
  /** Node's id of the worker, or 0 for the main thread. Its `title` is like `[worker 3] watchdog`. */
  readonly worker: number
  readonly title: string
  /** Sends a command of the inspector's protocol. */
  post(method: string, params?: object): Promise<unknown>
}
/** A function of the user's, and one of its lines as `path:line`. */
export interface UserFrame {
  readonly name: string
  readonly at: string
}

/**
 * Runs `use` with all threads, each of which has `timeoutMs` for an answer. `onStarted` gets each thread that starts
 * meanwhile. Throws if the process has no inspector.
 */
export async function inspectThreads<T>(
  timeoutMs: number,
  use: (threads: InspectedThread[]) => Promise<T>,
  onStarted?: (thread: InspectedThread) => void,
): Promise<T> {
  const session = new Session()
  if (isMainThread) session.connect()
  else session.connectToMainThread()
  try {
    return await use(await threadsOf(session, timeoutMs, onStarted))
  } finally {
    session.disconnect()
  }
}

async function threadsOf(
  session: Session,
  timeoutMs: number,
  onStarted?: (thread: InspectedThread) => void,
): Promise<InspectedThread[]> {
  const answered = (
    send: (resolve: (result: unknown) => void, reject: (error: Error) => void) => void,
  ): Promise<unknown> => {
    const { promise, resolve, reject } = Promise.withResolvers<unknown>()
    const timer = setTimeout(() => reject(new Error('it is in a native call, or has ended')), timeoutMs)
    send(resolve, reject)
    return promise.finally(() => clearTimeout(timer))
  }
  const postToMain = (method: string, params: object = {}): Promise<unknown> =>
    answered((resolve, reject) =>
      session.post(method, params, (error, result) => (error ? reject(error) : resolve(result))),
    )
  const threads: InspectedThread[] = [{ worker: 0, title: '', post: postToMain }]
  let add: typeof onStarted = thread => threads.push(thread)
  const pending = new Map<number, (result: unknown) => void>()
  session.on('NodeWorker.receivedMessageFromWorker', ({ params }) => {
    const { id, result } = JSON.parse(params.message) as { id: number; result?: unknown }
    pending.get(id)?.(result)
  })
  session.on('NodeWorker.attachedToWorker', ({ params: { sessionId, workerInfo } }) => {
    const post = (method: string, params?: object): Promise<unknown> =>
      answered((resolve, reject) => {
        const id = pending.size + 1
        pending.set(id, resolve)
        postToMain('NodeWorker.sendMessageToWorker', {
          sessionId,
          message: JSON.stringify({ id, method, params }),
        }).catch(reject)
      })
    add?.({ worker: Number(/\d+/.exec(workerInfo.title)?.[0]), title: workerInfo.title, post })
  })
  await postToMain('NodeWorker.enable', { waitForDebuggerOnStart: false })
  // The inspector reports a thread by interrupting any code, which is no place to send commands from.
  add = onStarted && (thread => void Promise.resolve(thread).then(onStarted))
  return threads
}

/** V8 evaluates this on top of the code that it has interrupted. A library may have many frames above the user's. */
const STACK_EXPRESSION = `(() => {
  const { stackTraceLimit } = Error
  Error.stackTraceLimit = 100
  try { return new Error().stack } finally { Error.stackTraceLimit = stackTraceLimit }
})()`
const STACK_FRAME = /^ +at (?!async )(?:(?:\S+\.)?(\S+).*? \()?(.+):(\d+):\d+\)?$/gm

/**
 * Returns the innermost frame of the user's code that the thread is running. A short profile would not do: V8's
 * profiler cannot name a loop that was optimized before the profile began.
 */
export async function runningFrame(thread: InspectedThread): Promise<UserFrame | undefined> {
  const answer = await thread.post('Runtime.evaluate', { expression: STACK_EXPRESSION, silent: true })
  const frames = String((answer as { result?: { value?: unknown } } | undefined)?.result?.value).matchAll(STACK_FRAME)
  const frame = frames.find(([, , url]) => isUsersFile(url!))
  return frame && { name: frame[1] ?? '(anonymous)', at: `${pathOf(frame[2]!)}:${frame[3]}` }
}

export const pathOf = (url: string): string => (url.startsWith('file:') ? fileURLToPath(url) : url)

/** Troupe's own packages are not below node_modules if they are linked, or run in their repository. */
const PACKAGES_FOLDER = /^(.*[\\/])actors[\\/](src|dist)[\\/]/.exec(pathOf(import.meta.url))?.[1] ?? '\0'

export function isUsersFile(url: string): boolean {
  if (!/^(file:|\/|[a-z]:\\)/i.test(url)) return false
  const path = pathOf(url)
  const inPackages = path.startsWith(PACKAGES_FOLDER) ? path.slice(PACKAGES_FOLDER.length) : ''
  return !/[\\/]node_modules[\\/]/.test(path) && !/^(actors|paxos|ring|lock)[\\/](src|dist)[\\/]/.test(inPackages)
}

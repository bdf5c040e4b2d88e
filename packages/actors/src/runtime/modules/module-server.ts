// Lets threads fetch modules from the Vite that has compiled them for the main thread. They then run the same code,
// with all that its settings and plugins do: aliases, `define`, generated modules, the treatment of class fields.
//
// Invariant: modules travel only within the process, since they may hold the secrets of a .env file.
import { isAbsolute } from 'node:path'
import { fileURLToPath, pathToFileURL } from 'node:url'
import { runInThisContext } from 'node:vm'
import { BroadcastChannel } from 'node:worker_threads'

/** `map` is the source map, as JSON. `setup` is a script that a thread runs before its first module. */
export type FetchResult =
  | { readonly externalize: string }
  | { readonly id: string; readonly code: string; readonly map?: string | undefined; readonly setup?: string }
type Fetch = (specifier: string, importer: string | undefined) => Promise<FetchResult>

interface FetchedModule {
  readonly url: string
  /** Undefined for a module that the tool leaves to Node.js. */
  readonly code?: string
}
interface Request {
  readonly specifier: string
  readonly importer: string | undefined
  readonly replyTo: string
}
type Reply = FetchResult | { readonly failure: { readonly message: string; readonly code: unknown } }

/** Answers the threads of this process for as long as this thread lives. Returns the server's name. */
export function serveModules(fetch: Fetch): string {
  const name = crypto.randomUUID()
  const answer = async ({ specifier, importer, replyTo }: Request): Promise<void> => {
    try {
      send(replyTo, await fetch(specifier, importer))
    } catch (error) {
      const { message = String(error), code } = Object(error) as { message?: string; code?: unknown }
      send(replyTo, { failure: { message, code } })
    }
  }
  listen(name, request => void answer(request as Request)).unref()
  return name
}

/** Written in one piece, the comment would count for this file. */
const MAP_COMMENT = ['\n//#', 'sourceMappingURL=data:application/json;base64,'].join(' ')
let isSetUp = false

/** `importer` is a path. Without one, the specifier is the URL of a file. */
export async function fetchModule(server: string, specifier: string, importer?: string): Promise<FetchedModule> {
  const { promise, resolve } = Promise.withResolvers<unknown>()
  const replies = listen(crypto.randomUUID(), resolve)
  send(server, { specifier, importer, replyTo: replies.name })
  const reply = (await promise) as Reply
  replies.close()
  if ('failure' in reply) throw Object.assign(new Error(reply.failure.message), { code: reply.failure.code })
  if ('externalize' in reply)
    return { url: isAbsolute(reply.externalize) ? urlOf(reply.externalize) : reply.externalize }
  if (!isSetUp) runInThisContext(reply.setup ?? '')
  isSetUp = true
  const { id, code, map } = reply
  return { url: urlOf(id), code: map ? code + MAP_COMMENT + Buffer.from(map).toString('base64') : code }
}

/** Returns what Vite's resolver takes for the URL of a file, or for a specifier in Vite's own output. */
export function viteRequest(specifier: string): string {
  if (!specifier.startsWith('file:')) return specifier.replace(/^\/@id\//, '').replace(/^__x00__/, '\0')
  return `/@fs/${fileURLToPath(specifier).replaceAll('\\', '/').replace(/^\//, '')}${new URL(specifier).search}`
}

/** Vite's id of a module is a path with an optional query. That of a generated module starts with a null character. */
function urlOf(id: string): string {
  const [, path, query] = /^\0?([^?]*)(.*)/s.exec(id)!
  return pathToFileURL(path!).href + query!
}

function listen(name: string, listener: (message: unknown) => void): BroadcastChannel {
  const channel = new BroadcastChannel(name)
  channel.onmessage = ({ data }) => listener(data)
  return channel
}

function send(name: string, message: Request | Reply): void {
  const channel = new BroadcastChannel(name)
  channel.postMessage(message)
  channel.close()
}

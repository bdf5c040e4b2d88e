// Keeps the bytecode of Troupe's largest published files, so that a thread need not compile its start again.
//
// Node's compile cache saves a file before any of its functions has run, so it lacks their bodies. This cache is saved
// after use. The build turns the body of such a file into one function without free variables (build-cached-files.ts).
//
// Invariants:
// - The cache shares its folder and its switches with Node's. Importing the package only reads it.
// - Without it, the function runs as it stands. So it does if a bundler or another tool has changed its text.
// - V8 trusts cached code, so it gets only bytes whose checksum fits both them and the function's text.
// - The very first start only leaves an empty file. A container that starts once never pays for filling it.
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { Script } from 'node:vm'
import { workerData } from 'node:worker_threads'
import { cacheFolder, isPrivate } from './cache-folder.ts'

/** The key in `workerData` that names a thread's kind. Each kind runs other functions, and so has its own files. */
export const THREAD_KIND = 'troupe:kind'
const CHECKSUM_BYTES = 4
/** Apart from its comment, so that tools do not take it for this file's own. */
const MAP_COMMENT = 'sourceMappingURL'

/** By path: how to make the content of a file that is missing or outdated. */
const unsaved = new Map<string, () => Uint8Array>()

/** Returns a function that equals `body`, the body of the file `url`. `length` is that of its text as it was built. */
export function withCachedCode<Body extends (...args: never[]) => unknown>(
  body: Body,
  length: number,
  url: string | undefined,
): Body {
  const folder = cacheFolder({ create: false })
  // In a test runner's sandbox, a script would run in another realm.
  const isPlainNode = Script instanceof Function && !('bun' in process.versions || 'deno' in process.versions)
  // A folder that the program has chosen may be shared. Coverage would find two scripts with one URL.
  if (folder === undefined || !isPlainNode || !isPrivate(folder) || process.env['NODE_V8_COVERAGE']) return body
  if (String(body).length !== length || url === undefined) return body

  const { crc32 } = process.getBuiltinModule('node:zlib')
  const kind = (workerData as Record<string, string> | null)?.[THREAD_KIND] ?? 'program'
  // V8 accepts only the code of its own version and flags. A new release of the file replaces the old one's code.
  const key = `${url} ${process.getBuiltinModule('node:v8').cachedDataVersionTag()}`
  const path = join(folder, `troupe-${kind}-${crc32(key).toString(16)}`)
  const saved = read(path)
  if (saved === undefined) {
    unsaved.set(path, () => new Uint8Array(0))
    return body
  }
  const text = `(${String(body)})\n//# ${MAP_COMMENT}=${url}.map`
  const checksumOf = (code: Uint8Array): Buffer => Buffer.from(Uint32Array.of(crc32(code, crc32(text))).buffer)
  const code = saved.subarray(CHECKSUM_BYTES)
  const isValid = checksumOf(code).equals(saved.subarray(0, CHECKSUM_BYTES))
  const script = new Script(text, { filename: url, cachedData: isValid ? code : undefined })
  if (!isValid || script.cachedDataRejected === true)
    unsaved.set(path, () => {
      const compiled = script.createCachedData()
      return Buffer.concat([checksumOf(compiled), compiled])
    })
  return script.runInThisContext() as Body
}

function read(path: string): Buffer | undefined {
  try {
    return readFileSync(path)
  } catch {
    return undefined
  }
}

/** Writes the files that this thread has found missing or outdated, with the code that it has compiled so far. */
export function saveCachedCode(): void {
  for (const [path, contentOf] of unsaved) {
    unsaved.delete(path)
    try {
      // Threads may write the same file at once, or be terminated halfway. The checksum reveals both.
      const content = contentOf()
      writeFileSync(path, content, { flag: content.length === 0 ? 'wx' : 'w', mode: 0o600 })
    } catch {
      // Another thread was first, or the folder is full or read-only.
    }
  }
}

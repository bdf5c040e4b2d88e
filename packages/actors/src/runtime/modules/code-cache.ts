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
const CHUNK_BYTES = 64 * 1024
/** Apart from its comment, so that tools do not take it for this file's own. */
const MAP_COMMENT = 'sourceMappingURL'

/** The main thread runs other code for each kind of thread that it starts. A file's last byte has the kinds that it covers. */
const STARTED_BITS = { behavior: 1, offload: 2 }

let startedKinds = 0
/** For each loaded file, the function that writes its code if that is missing or outdated. */
const savers = new Set<() => void>()

export function noteThreadStart(kind: keyof typeof STARTED_BITS): void {
  startedKinds |= STARTED_BITS[kind]
}

/** Returns a function that equals `body`, the body of the file `url`. `length` is that of its text as it was built. */
export function withCachedCode<Body extends (...args: never[]) => unknown>(
  body: Body,
  length: number,
  url: string | undefined,
): Body {
  if (String(body).length !== length || url === undefined) return body
  const path = pathOf(url)
  const saved = path === undefined ? undefined : read(path)
  if (saved === undefined) {
    savers.add(() => {
      const created = pathOf(url) // The folder may not have existed at the import.
      if (created !== undefined) writeFileSync(created, '', { flag: 'wx', mode: 0o600 })
    })
    return body
  }
  const { crc32 } = process.getBuiltinModule('node:zlib')
  const ofText = checksumOfText(String(body))
  const checksumOf = (code: Uint8Array): Buffer => Buffer.from(Uint32Array.of(crc32(code, ofText)).buffer)
  const code = saved.subarray(CHECKSUM_BYTES, -1)
  const isValid = checksumOf(code).equals(saved.subarray(0, CHECKSUM_BYTES))
  const text = `(${String(body)})\n//# ${MAP_COMMENT}=${url}.map`
  const script = new Script(text, { filename: url, cachedData: isValid ? code : undefined })
  let covered = isValid && script.cachedDataRejected !== true ? saved.at(-1) : undefined
  // The next file can reuse these pages. A small file lies in the pool that all Buffers share.
  if (saved.length === saved.buffer.byteLength && isValid) (saved.buffer as ArrayBuffer).transfer(0)
  savers.add(() => {
    if (covered !== undefined && (startedKinds & ~covered) === 0) return
    covered = (covered ?? 0) | startedKinds
    const compiled = script.createCachedData()
    writeFileSync(path!, Buffer.concat([checksumOf(compiled), compiled, Uint8Array.of(covered)]), { mode: 0o600 })
  })
  return script.runInThisContext() as Body
}

/** Returns where this thread keeps the code of the file `url`, or undefined if it must not use the cache. */
function pathOf(url: string): string | undefined {
  // In a test runner's sandbox, a script would run in another realm.
  const isPlainNode = Script instanceof Function && !('bun' in process.versions || 'deno' in process.versions)
  const folder = cacheFolder({ create: false })
  // A folder that the program has chosen may be shared. Coverage would find two scripts with one URL.
  if (folder === undefined || !isPlainNode || !isPrivate(folder) || process.env['NODE_V8_COVERAGE']) return undefined
  const kind = (workerData as Record<string, string> | null)?.[THREAD_KIND] ?? 'program'
  // V8 accepts only the code of its own version and flags. A new release of the file replaces the old one's code.
  const key = `${url} ${process.getBuiltinModule('node:v8').cachedDataVersionTag()}`
  return join(folder, `troupe-${kind}-${process.getBuiltinModule('node:zlib').crc32(key).toString(16)}`)
}

/** Published files are ASCII. Given the whole string, `crc32` would spend most of its time on converting it to UTF-8. */
function checksumOfText(text: string): number {
  const { crc32 } = process.getBuiltinModule('node:zlib')
  const chunk = Buffer.allocUnsafeSlow(CHUNK_BYTES)
  let checksum = 0
  for (let at = 0; at < text.length; at += CHUNK_BYTES)
    checksum = crc32(chunk.subarray(0, chunk.write(text.slice(at, at + CHUNK_BYTES), 'latin1')), checksum)
  return checksum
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
  for (const save of savers) {
    try {
      // Threads may write the same file at once, or be terminated halfway. The checksum reveals both.
      save()
    } catch {
      // Another thread was first, or the folder is full or read-only.
    }
  }
}

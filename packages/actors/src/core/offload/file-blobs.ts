// Recognizes a Blob that reads from a file. Node.js refuses to clone the result of `fs.openAsBlob`, but not a slice of it, or
// a Blob that contains it. Reading such a clone on another thread aborts the process.
//
// No public API tells where a Blob has its bytes. Its private reader does, as only bytes in memory arrive at once.

/** A Blob is read in slices of this size, so that no large file is read to its end. */
const SLICE_BYTES = 2 ** 20
/** Node.js cannot slice beyond this offset. */
const MAX_OFFSET = 2 ** 32 - 1

interface BlobHandle {
  /** A positive status announces more bytes, 0 is the end, and a negative one is an error. */
  getReader?(): { pull(onStatus: (status: number) => void): void }
}

/** Returns false on a runtime whose Blobs have no such reader. */
export function isFileBacked(blob: Blob): boolean {
  if (blob.size <= SLICE_BYTES) return !readsAtOnce(blob)
  const end = Math.min(blob.size, MAX_OFFSET)
  for (let at = 0; at < end; at += SLICE_BYTES)
    if (!readsAtOnce(blob.slice(at, Math.min(at + SLICE_BYTES, end)))) return true
  return false
}

function readsAtOnce(blob: Blob): boolean {
  const key = Object.getOwnPropertySymbols(blob).find(({ description }) => description === 'kHandle')
  const reader = key && (Reflect.get(blob, key) as BlobHandle).getReader?.()
  if (reader === undefined) return true
  let status: number | undefined
  let hasReturned = false
  const onStatus = (result: number): void => {
    status = result
    // The reader closes its file only at the end.
    if (hasReturned && result > 0) void Promise.resolve().then(() => reader.pull(onStatus))
  }
  do {
    status = undefined
    reader.pull(onStatus)
  } while ((status ?? 0) > 0)
  hasReturned = true
  return status === 0
}

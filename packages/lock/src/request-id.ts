// The id of a request. It also says which node has made the request, and whether it is for a semaphore.
//
// Invariant: these are part of the id, so servers and replicas of every release keep them, and store the same state.

const SEMAPHORE_PREFIX = 'permit '

export function requestId(unique: string, node: string | undefined, isSemaphore: boolean): string {
  return `${isSemaphore ? SEMAPHORE_PREFIX : ''}${unique}${node === undefined ? '' : ` on ${node}`}`
}
export function nodeIn(id: unknown): { node?: string } {
  const node = / on ([\w.-]{1,64})$/.exec(String(id))?.[1]
  return node === undefined ? {} : { node }
}
export function isForSemaphore(id: unknown): boolean {
  return String(id).startsWith(SEMAPHORE_PREFIX)
}

// Finds the user's code in a CPU profile of V8.
//
// Invariant: each sample counts once, for the innermost of the user's functions on its stack. So the time of a library
// or of a built-in counts for the function that has called it.
import { findSourceMap } from 'node:module'
import { isUsersFile, pathOf, type UserFrame } from '../../runtime/threads/thread-inspector.ts'

/** What this file reads of a `.cpuprofile`. Times are in µs, and the lines of a `callFrame` count from 0. */
export interface CpuProfile {
  readonly nodes: readonly ProfileNode[]
  readonly startTime: number
  readonly endTime: number
  readonly samples?: readonly number[]
}
interface ProfileNode {
  readonly id: number
  readonly callFrame: { functionName: string; url: string; lineNumber: number; columnNumber: number }
  readonly children?: readonly number[]
  /** The samples of the function's own code, by its lines, which count from 1. */
  readonly positionTicks?: readonly { line: number; ticks: number }[]
}

export interface UserFunction {
  /** Equal for one function on all threads. */
  readonly id: string
  readonly name: string
  /** `path:line`: the busiest line, or the function's first one if the time went into what it has called. */
  readonly at: string
  readonly ms: number
}

/**
 * Returns the user's functions that have samples. V8 cannot name a loop that was optimized before the profile began, so
 * the first samples that are neither named nor idle count for `runningAtStart`.
 */
export function userFunctions(
  { nodes, samples = [], startTime, endTime }: CpuProfile,
  runningAtStart: UserFrame | undefined,
): UserFunction[] {
  const owners = new Map<number, ProfileNode>()
  // V8 lists a node before its children.
  for (const node of nodes) {
    const owner = isUsersFile(node.callFrame.url) ? node : owners.get(node.id)
    if (owner !== undefined) for (const id of [node.id, ...(node.children ?? [])]) owners.set(id, owner)
  }
  const idOf = ({ callFrame: { url, lineNumber, columnNumber } }: ProfileNode): string =>
    `${pathOf(url)}:${lineNumber}:${columnNumber}`
  const owned = samples.flatMap(sample => owners.get(sample) ?? [])
  const msPerSample = (endTime - startTime) / 1_000 / samples.length
  const functions = Array.from(Map.groupBy(owned, idOf), ([id, hits]) => {
    const { functionName, url, lineNumber } = hits[0]!.callFrame
    const line = busiestLine(new Set(hits)) ?? lineNumber + 1
    return { id, name: functionName || '(anonymous)', at: placeOf(url, line), ms: hits.length * msPerSample }
  })
  const idle = nodes.find(({ callFrame }) => callFrame.functionName === '(idle)')?.id
  const firstKnown = samples.findIndex(sample => sample === idle || owners.has(sample))
  const unnamedMs = (firstKnown < 0 ? samples.length : firstKnown) * msPerSample
  return runningAtStart && unnamedMs > 0
    ? [...functions, { ...runningAtStart, id: runningAtStart.at, ms: unnamedMs }]
    : functions
}

function busiestLine(nodes: ReadonlySet<ProfileNode>): number | undefined {
  const ticksOfLine = new Map<number, number>()
  for (const { positionTicks = [] } of nodes)
    for (const { line, ticks } of positionTicks) ticksOfLine.set(line, (ticksOfLine.get(line) ?? 0) + ticks)
  return [...ticksOfLine].toSorted((a, b) => b[1] - a[1])[0]?.[0]
}

/** A compiler may have moved the line. Node.js has its map only if source maps are enabled. */
function placeOf(url: string, line: number): string {
  const origin = findSourceMap(url)?.findOrigin(line, Number.MAX_SAFE_INTEGER)
  return origin !== undefined && 'fileName' in origin
    ? `${pathOf(origin.fileName)}:${origin.lineNumber}`
    : `${pathOf(url)}:${line}`
}

// What the processes of the stateful programs share: their settings, the steps that a trial calls, and their load.
import { createRequire } from 'node:module'
import { basename, join } from 'node:path'
import { each, peakKibibytes } from '../program.ts'

export interface Settings {
  /** The number of this process among those that run the same file. */
  readonly index: number
  /** A temporary folder that the processes of a trial share. */
  readonly folder: string
  /** The port of Redis, NATS or the chat's server, on 127.0.0.1. */
  readonly port: number
  /** The folder in which the other tool is installed. */
  readonly peerFolder?: string
  readonly system?: { readonly threads: number }
  readonly calls?: 'http'
}
export interface Usage {
  readonly cpuMs: number
  readonly peakBytes: number
}

export const SETTINGS_VARIABLE = 'TROUPE_BENCH_SETTINGS'
export const settings = JSON.parse(process.env[SETTINGS_VARIABLE] ?? '{}') as Settings
export const NODES = ['a', 'b', 'c']

/** Loads a package that is installed on demand. Its types are not in the workspace. */
export const requirePeer = (name: string): unknown => createRequire(join(settings.peerFolder!, 'package.json'))(name)

/** The option `node` with which three processes form a cluster. */
export function nodeOptions() {
  const { index, folder } = settings
  const all = NODES.map(name => `unix:${join(folder, name)}.sock`)
  return { name: NODES[index]!, cluster: basename(folder), listen: all[index]!, join: all, expect: 3, within: 60_000 }
}

function usage(): Usage {
  const { user, system } = process.cpuUsage()
  return { cpuMs: (user + system) / 1000, peakBytes: 1024 * peakKibibytes() }
}

/** Reports that this process is ready, and then runs the steps that the trial names. The process ends with the trial. */
export function offer(steps: Record<string, (...args: never[]) => unknown>): void {
  const all: typeof steps = { usage, ...steps }
  const run = async (step: string, args: never[]): Promise<boolean> => process.send!([await all[step]!(...args)])
  process.on('message', ([step, args]: [string, never[]]) => void run(step, args))
  process.on('disconnect', () => process.exit())
  process.send!([])
}

/** Calls `work` for 0 to `count` - 1, `limit` at a time, and returns how many ms each call took. */
export async function inFlight(count: number, limit: number, work: (n: number) => Promise<unknown>): Promise<number[]> {
  const times: number[] = []
  await each(new Array<never>(count).keys(), limit, async n => {
    const startedAt = performance.now()
    await work(n)
    times.push(performance.now() - startedAt)
  })
  return times
}

export const p99 = (times: readonly number[]): number =>
  Float64Array.from(times).sort()[Math.floor(0.99 * times.length)]!

/** Spreads consecutive numbers over 28 bits, the same way in every run. */
export function scatter(n: number): number {
  const mixed = Math.imul(n + 1, 0x9e3779b1)
  return Math.imul(mixed ^ (mixed >>> 15), 0x2c1b3c6d) >>> 4
}

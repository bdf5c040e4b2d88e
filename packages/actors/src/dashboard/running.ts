// The files by which the command line finds the dashboards that this user runs on this machine. Each dashboard writes
// one, `troupe-UID/dashboards/PID-PORT.json` in the temporary folder (on Windows, in the user's profile).
//
// Invariants:
// - A file holds a token, so it is written and read only in a folder that no other user can enter or replace.
// - A file appears whole. One whose process has ended is stale, and is removed by whoever finds it.
import { lstatSync, mkdirSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { profileFolder } from '../runtime/net/socket-path.ts'

/** A dashboard that runs on this machine. `connect` takes it as it is. */
export interface RunningDashboard {
  readonly url: string
  readonly token: string
  readonly cluster: string
  readonly node: string
  readonly pid: number
  /** The same for all dashboards of one system. */
  readonly system: string
  readonly allowsActions: boolean
  readonly allowsState: boolean
  readonly startedAt: number
  /** The program's working directory, and its main file. */
  readonly cwd: string
  readonly program: string
}
interface DashboardFile extends RunningDashboard {
  /** Distinguishes the process from a later one with the same pid. Empty where the system does not tell. */
  readonly processStart: string
}

/** Lists the dashboards that this user runs on this machine, the newest first. */
export function runningDashboards(): RunningDashboard[] {
  const folder = dashboardsFolder()
  if (!isPrivate(dirname(folder)) || !isPrivate(folder)) return []
  return readdirSync(folder)
    .filter(name => name.endsWith('.json'))
    .flatMap(name => readIfRunning(join(folder, name)) ?? [])
    .toSorted((a, b) => b.startedAt - a.startedAt)
}

/** Writes a dashboard's file, and returns the function that removes it. Throws if no private folder can be had. */
export function publishDashboard(dashboard: RunningDashboard): () => void {
  const folder = dashboardsFolder()
  for (const path of [dirname(folder), folder]) {
    mkdirSync(path, { recursive: true, mode: 0o700 })
    if (!isPrivate(path)) throw new Error(`${path} is open to other users`)
  }
  const file = join(folder, `${dashboard.pid}-${new URL(dashboard.url).port}.json`)
  const content: DashboardFile = { ...dashboard, processStart: processStartOf(dashboard.pid) }
  writeFileSync(`${file}.draft`, JSON.stringify(content), { mode: 0o600 })
  renameSync(`${file}.draft`, file)
  return () => rmSync(file, { force: true })
}

function dashboardsFolder(): string {
  const parent = process.platform === 'win32' ? profileFolder() : join(tmpdir(), `troupe-${process.getuid!()}`)
  return join(parent, 'dashboards')
}

/** True for a real folder of this user that others cannot enter. A profile on Windows is private by its ACL. */
function isPrivate(folder: string): boolean {
  const stats = lstatSync(folder, { throwIfNoEntry: false })
  if (stats?.isDirectory() !== true) return false
  return process.platform === 'win32' || (stats.uid === process.getuid!() && (stats.mode & 0o077) === 0)
}

function readIfRunning(file: string): RunningDashboard | undefined {
  try {
    const { processStart, ...dashboard } = JSON.parse(readFileSync(file, 'utf8')) as DashboardFile
    if (isAlive(dashboard.pid) && processStartOf(dashboard.pid) === processStart) return dashboard
    rmSync(file, { force: true })
  } catch {
    // Its dashboard has just removed the file, or it is no file of a dashboard.
  }
  return undefined
}

/** False also if the pid now belongs to another user. */
function isAlive(pid: number): boolean {
  try {
    return pid > 0 && process.kill(pid, 0)
  } catch {
    return false
  }
}

/** Returns when a process was started, in ticks since boot: field 22 of its status on Linux. */
function processStartOf(pid: number): string {
  try {
    const status = readFileSync(`/proc/${pid}/stat`, 'utf8')
    return status.slice(status.lastIndexOf(')') + 2).split(' ')[19] ?? ''
  } catch {
    return ''
  }
}

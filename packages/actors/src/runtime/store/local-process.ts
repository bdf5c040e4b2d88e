// Names this process so that another one on the same machine can tell that it has ended: "PID START MACHINE".
//
// Invariant: in doubt, a process has not ended. Its row in the store then lapses after a few seconds.
import { readFileSync, readlinkSync } from 'node:fs'
import { hostname, networkInterfaces, uptime } from 'node:os'
import type { LocalProcess } from '../../store/presence.ts'

/** The position of `starttime` among the fields that follow the name in /proc/PID/stat. */
const START_FIELD = 19
const UNKNOWN = '?'

export function thisProcess(): Pick<LocalProcess, 'pid' | 'hasEnded'> {
  const machine = machineName() ?? crypto.randomUUID()
  return {
    pid: `${process.pid} ${startOf(process.pid)} ${machine}`,
    hasEnded(other) {
      const [pid, start, ...rest] = other.split(' ')
      if (rest.join(' ') !== machine) return false
      // A container that restarts gives its program the same pid again.
      const current = startOf(Number(pid))
      return current === UNKNOWN || start === UNKNOWN ? !exists(Number(pid)) : current !== start
    },
  }
}

/** Returns a name that two processes share only if a pid means the same to both. */
function machineName(): string | undefined {
  try {
    // Clones of a running machine differ only in their addresses.
    const addresses = Object.values(networkInterfaces()).flatMap(all => all ?? [])
    const host = `${hostname()} ${addresses.find(({ internal }) => !internal)?.address ?? UNKNOWN}`
    if (process.platform !== 'linux') return `${host} ${Math.round((Date.now() / 1_000 - uptime()) / 60)}`
    if (readlinkSync('/proc/self') !== String(process.pid)) return undefined // This /proc is another namespace's.
    const boot = readFileSync('/proc/sys/kernel/random/boot_id', 'utf8').trim()
    return `${host} ${boot} ${readlinkSync('/proc/self/ns/pid')}`
  } catch {
    return undefined
  }
}

function startOf(pid: number): string {
  try {
    const stat = readFileSync(`/proc/${pid}/stat`, 'utf8')
    const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ')
    return fields[0] === 'Z' ? 'zombie' : fields[START_FIELD]!
  } catch {
    return UNKNOWN
  }
}

function exists(pid: number): boolean {
  try {
    return process.kill(pid, 0)
  } catch (error) {
    return (error as NodeJS.ErrnoException).code !== 'ESRCH'
  }
}

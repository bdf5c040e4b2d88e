// Compresses the log entries in an `accept` message. Commands that one client sent together are adjacent in the log, so
// their common fields are sent once per run. A plain entry has seven property names, which the sender, both hubs and
// the receiver must each process.
//
// Invariant: decoding returns exactly the entries that were encoded.
import type { Sealed } from '@troupe/actors/hosting'
import type { Accept, Entry, LogMessage } from '../log/messages.ts'

/** Consecutive commands of one session, numbered from `first`. */
type Run = readonly [time: number, session: number, answered: number, first: number, commands: Sealed[]]
/**
 * An `accept` message in compact form: consecutive commands of one session share a header (a run). An entry that is not
 * a command is sent unchanged.
 */
interface AcceptRuns extends Accept<Sealed> {
  readonly runs: readonly (Run | Entry<Sealed>)[]
}

export function encodeRuns(message: Accept<Sealed>): AcceptRuns {
  const runs: (Run | Entry<Sealed>)[] = []
  let last: Run | undefined
  for (const entry of message.entries) {
    if (entry.kind !== 'command') {
      runs.push(entry)
      last = undefined
      continue
    }
    const { time, session, answered, number, command } = entry
    const follows =
      last?.[0] === time && last[1] === session && last[2] === answered && last[3] + last[4].length === number
    if (follows) last![4].push(command)
    else runs.push((last = [time, session, answered, number, [command]]))
  }
  return { ...message, entries: [], runs }
}

/**
 * Expands a compact `accept` message, whose commands are grouped by session, into plain entries. Returns other messages
 * unchanged.
 */
export function decodeRuns(message: LogMessage<Sealed>): LogMessage<Sealed> {
  if (message.kind !== 'accept' || !('runs' in message)) return message
  const { runs, ...rest } = message as AcceptRuns
  const entries: Entry<Sealed>[] = []
  for (const run of runs) {
    if (!isRun(run)) {
      entries.push(run)
      continue
    }
    const [time, session, answered, first, commands] = run
    for (let at = 0; at < commands.length; at++)
      entries.push({ kind: 'command', time, session, number: first + at, answered, command: commands[at]! })
  }
  return { ...rest, entries }
}
const isRun = (item: Run | Entry<Sealed>): item is Run => Array.isArray(item)

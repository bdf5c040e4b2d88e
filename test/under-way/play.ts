// Lets one actor begin the work of some rows, disturbs it, and collects all that a user could have seen. It runs on
// simulated and on real systems.
import { type AnyBehavior, type Ref, type System, thread } from '@troupe/actors'
import { persistent } from '@troupe/actors/persistent'
import { lockServer } from '@troupe/lock'
import { sharded } from '@troupe/ring'
import { isDeepStrictEqual } from 'node:util'
import { clock, DUE_MS, notesOf, other } from './others.ts'
import { type Props, type RowName, ROWS } from './rows.ts'
import type { Subject } from './subject.ts'

export interface Stage {
  /** The system of the program. No disturbance ends it. */
  readonly system: System
  readonly hosted: AnyBehavior
  readonly subject: Ref<Subject>
  readonly reports: string[]
  loseThread(): void
}
export interface Script {
  /** Takes the place of the turn that begins the work. */
  readonly begin?: ((props: Props) => Promise<unknown>) | undefined
  /** Runs half a second after the work has begun. */
  readonly disturb: (props: Props) => unknown
}
export interface Run {
  readonly outcome: Record<string, unknown>
  readonly reports: readonly string[]
  readonly hasState: boolean
}
export type Verdict = 'same' | 'reported' | 'silent' | 'hangs' | 'state lost'

const PENDING = 'never ends'
/** The planned failure, and the warning that an available group has few nodes, say nothing of the work. */
const UNRELATED = /on purpose|nodes can be reached/

export function collectReports(system: System, reports: string[]): void {
  system.on('fault', ({ error }) => reports.push(String(error)))
  system.on('unhandledRejection', ({ error }) => reports.push(String(error)))
  system.on('deadLetter', ({ method, reason }) => reports.push(`dead letter ${method}: ${reason}`))
  system.on('log', ({ level, text }) => level !== 'info' && reports.push(text))
}

export function judge({ outcome, reports, hasState }: Run, undisturbed: Run): Verdict {
  if (!hasState) return 'state lost'
  if (isDeepStrictEqual(outcome, undisturbed.outcome)) return 'same'
  if (Object.values(outcome).includes(PENDING)) return 'hangs'
  return reports.length > 0 ? 'reported' : 'silent'
}

export async function play(stage: Stage, rows: readonly RowName[], { begin, disturb }: Script): Promise<Run> {
  const { system, hosted, reports } = stage
  const ref = stage.subject.with({ deadline: 2 * DUE_MS })
  const outcome: Run['outcome'] = {}
  const observe = async (name: string, act: () => unknown): Promise<void> => {
    outcome[name] = PENDING
    try {
      outcome[name] = await act()
    } catch (error) {
      outcome[name] = 'error'
      reports.push(`${name}: ${String(error)}`)
    }
  }
  const allProps: Props[] = []
  for (const row of rows) allProps.push(await propsOf(system, row))
  await ref.ask.note('state', 'kept')
  reports.length = 0

  const observed = allProps.flatMap(props => {
    const { turn, outside, end } = ROWS[props.row as RowName]
    const reply = begin?.(props) ?? ref.ask[turn === 'interleaved' ? turn : 'run']('begin', props)
    const loseThread = (): void => stage.loseThread()
    return [
      observe(`${props.row}: reply`, () => reply.then(value => (typeof value === 'string' ? value : undefined))),
      observe(`${props.row}: outside`, () => outside?.({ ...props, system, hosted, ref, reply, loseThread })),
      observe(`${props.row}: end`, () => clock.sleep(DUE_MS).then(() => end && ref.ask.run('end', props))),
    ]
  })
  await clock.sleep(500)
  await disturb(allProps[0]!)
  await Promise.race([Promise.all(observed), clock.sleep(2 * DUE_MS)])
  await clock.sleep(1_500)

  const seen = await ref.ask.seen().catch((error: unknown) => {
    reports.push(String(error))
    return []
  })
  for (const { row, peer } of allProps) outcome[row] = [notesOf(seen, row), await peer.ask.seen()]
  const hasState = notesOf(seen, 'state').length === 1
  return { outcome: { ...outcome }, reports: reports.filter(text => !UNRELATED.test(text)), hasState }
}

async function propsOf(system: System, row: RowName): Promise<Props> {
  const { needs } = ROWS[row]
  return {
    row,
    peer: await system.spawn(other, undefined, { on: thread(0) }),
    locks: await system.spawn(lockServer, undefined, { on: thread(0) }),
    ...(needs === 'channel' && { channel: system.channel({ capacity: 1 }) }),
    ...(needs === 'ledger' && { ledger: (await system.spawn(sharded(persistent(other), { shards: 1 }))).at(row) }),
  } as Props
}

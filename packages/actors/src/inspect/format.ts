// Writes figures for people who scan a column: at most three significant digits, and always the unit. The page and
// `npx troupe` both use it, so they write the same, and derive the same from a view.
//
// Invariant: a figure that is not known is a dash, never a zero.
import type {
  ActionInput,
  ActorRow,
  LinkRow,
  LogLine,
  NodeRow,
  StepRow,
  Target,
  Unanswered,
  View,
  Views,
} from './api.ts'

export { parseJson } from '../client/parse-json.ts'

const UNKNOWN = '–'
const integers = new Intl.NumberFormat('en-US')
const compact = new Intl.NumberFormat('en-US', { notation: 'compact', maximumSignificantDigits: 3 })
const rounded = new Intl.NumberFormat('en-US', {
  maximumSignificantDigits: 3,
  maximumFractionDigits: 2,
  roundingPriority: 'lessPrecision',
})

type Figure = number | null | undefined

/** An exact count: `12,345`. */
export const count = (value: Figure): string => (value == null ? UNKNOWN : integers.format(Math.round(value)))

/** A rate, or a count that need not be exact: `0.25`, `4,210`, `12.3K`. */
export function amount(value: Figure): string {
  if (value == null) return UNKNOWN
  if (value > 0 && value < 0.01) return '<0.01'
  if (value < 100) return rounded.format(value)
  return value < 10_000 ? count(value) : compact.format(value)
}

/** For the ticks of an axis: `500`, `5K`. */
export const brief = (value: number): string => compact.format(value)

export function percent(share: Figure): string {
  if (share == null) return UNKNOWN
  if (share > 0 && share < 0.001) return '<0.1 %'
  return `${Number((share * 100).toFixed(share < 0.01 ? 1 : 0))} %`
}

export function bytes(value: Figure): string {
  if (value == null) return UNKNOWN
  const units = ['B', 'KiB', 'MiB', 'GiB', 'TiB']
  const power = Math.min(units.length - 1, Math.floor(Math.log2(Math.max(1, value)) / 10))
  return `${rounded.format(value / 1024 ** power)} ${units[power]}`
}

/** `40 µs`, `1.5 ms`, `12.3 s`, `4 min 5 s`, `2 h 10 min`, `3 d 4 h`. */
export function duration(ms: Figure): string {
  if (ms == null) return UNKNOWN
  if (ms <= 0) return '0 ms'
  if (ms < 0.9995) return `${rounded.format(ms * 1000)} µs`
  if (ms < 999.5) return `${rounded.format(ms)} ms`
  if (ms < 59_950) return `${Number((ms / 1000).toFixed(1))} s`
  const seconds = Math.round(ms / 1000)
  if (seconds < 3600) return inTwoUnits(seconds, 60, 'min', 's')
  if (seconds < 86_400) return inTwoUnits(Math.floor(seconds / 60), 60, 'h', 'min')
  return inTwoUnits(Math.floor(seconds / 3600), 24, 'd', 'h')
}

function inTwoUnits(small: number, perLarge: number, largeUnit: string, smallUnit: string): string {
  const large = `${count(Math.floor(small / perLarge))} ${largeUnit}`
  return small % perLarge === 0 ? large : `${large} ${small % perLarge} ${smallUnit}`
}

/** `5 s ago` or `in 2 min`. Both times come from the cluster, so the reader's clock may be wrong. */
export function relative(time: Figure, now: number): string {
  if (time == null) return UNKNOWN
  const ms = Math.round((time - now) / 1000) * 1000
  if (ms === 0) return 'now'
  return ms < 0 ? `${duration(-ms)} ago` : `in ${duration(ms)}`
}

export const plural = (value: number, noun: string): string => `${count(value)} ${noun}${value === 1 ? '' : 's'}`

/** How far a decommission or a rebalance has come. */
export const describeProgress = ({ moved, remaining }: { moved: number; remaining: number | null }): string =>
  remaining === null ? 'counting the replicas' : `${count(moved)} moved, ${count(remaining)} to go`

export const threadName = (thread: number): string => (thread === 0 ? 'main' : `thread ${thread}`)

export const labelOf = (target: Target): string => ('actor' in target ? target.actor : `${target.group}/${target.key}`)

export const placeOf = ({ node, thread }: ActorRow): string => `${node}, ${threadName(thread)}`

export const turnOf = ({ turn }: ActorRow): string | null => turn && `${duration(turn.ms)} in ${turn.handler}`

export const lastErrorOf = ({ lastError }: LinkRow, now: number): string | null =>
  lastError && `${relative(lastError.at, now)}: ${lastError.message}`

export const kindOfLine = ({ kind, level }: LogLine): string =>
  kind === 'deadLetter' ? 'dead letter' : kind === 'log' ? level : kind

/** Recognizes a line that a new stream of the log repeats. */
export const identityOfLine = ({ at, node, kind, actor, text }: LogLine): string =>
  JSON.stringify([at, node, kind, actor?.label, text])

/** A step that is still open reaches to `until`: the end of its run, or else now. */
export const endOfStep = ({ endedAt, status }: StepRow, until: number): number | null =>
  endedAt ?? (status === 'running' || status === 'waiting' ? until : null)

export const timeOfStep = (step: StepRow, until: number): number | null =>
  step.startedAt === null ? null : (endOfStep(step, until) ?? step.startedAt) - step.startedAt

/** `2 of 3 nodes up`. A node that is down counts until it has started again, and one that has left does not. */
export function describeMembers(nodes: readonly Pick<NodeRow, 'node' | 'state'>[]): string {
  const names = new Set(nodes.filter(({ state }) => state !== 'left').map(({ node }) => node))
  return `${count(nodes.filter(({ state }) => state === 'up').length)} of ${plural(names.size, 'node')} up`
}

/** `the run order/17`, or `all failed runs of order with step=charge`. */
export function describeRuns({ group, key, status, where }: ActionInput<'retryRuns'>): string {
  if (key !== undefined) return `the run ${group}/${key}`
  return ['all', status, 'runs of', group, where && `with ${where}`].filter(Boolean).join(' ')
}

/** Joins the lists of several questions or views, and names each node, thread or store once. */
export function allUnanswered(...lists: readonly Pick<View, 'unanswered'>[]): Unanswered[] {
  const all = lists.flatMap(({ unanswered }) => unanswered)
  return [...new Map(all.map(one => [one.why === 'store' ? one.why : `${one.node} ${one.thread}`, one])).values()]
}

/** Stands for an empty list if a node or the store did not answer, as that part may have what was asked for. */
export const NOT_KNOWN = 'Not known: the answer is incomplete.'

export { troupeVersion } from '../core/peers/release.ts'

/** The warning before a node is declared down, if the node that answers has no majority. */
export const DOWN_WITHOUT_MAJORITY =
  'There is no majority, so the cluster takes your word that this process has ended. If it still runs, singletons and keys run twice until the sides meet.'

const STRING_OR_NUMBER = /"(?:[^"\\]|\\.)*"|-?\d[\d.eE+-]*/g

/** Returns the first number in an operator's JSON that would arrive as another, as it was typed. `json` must be valid. */
export function tooLargeNumberIn(json: string): string | undefined {
  return json.match(STRING_OR_NUMBER)?.find(token => !token.startsWith('"') && !fitsNumber(token))
}

/** Whoever writes an exponent does not mean each digit. */
const fitsNumber = (token: string): boolean =>
  /e/i.test(token) ? Number.isFinite(Number(token)) : Math.abs(Number(token)) <= Number.MAX_SAFE_INTEGER

type WaitRow = Views['waits']['result']['waits'][number]

export function describeWaiter({ behavior, handler }: WaitRow): string {
  if (behavior === null) return 'the program'
  return handler === null ? `goroutine ${behavior}` : `${behavior}.${handler}`
}
/** A row names this many of the channels that its waiters wait for. */
export const MAX_CHANNELS_OF_ROW = 8
/** Says what a row of the view `waits` waits for, with the numbers of its channels. */
export function describeWaitsFor({ waitsFor, channels }: WaitRow): string {
  if (channels.length === 0) return waitsFor
  if (channels.length === 1 && waitsFor.includes(' a channel'))
    return waitsFor.replaceAll(' a channel', ` channel ${channels[0]}`)
  const more = channels.length === MAX_CHANNELS_OF_ROW ? ', …' : ''
  return `${waitsFor} (${channels.length === 1 ? 'channel' : 'channels'} ${channels.join(', ')}${more})`
}
export function describeChannel(row: Views['waits']['result']['channels'][number]): string {
  const { channel, capacity, length, senders, receivers } = row
  const buffer = capacity === 0 ? 'has no buffer' : `holds ${count(length)} of ${plural(capacity, 'value')}`
  return `channel ${channel} ${buffer}; waiting: ${plural(senders, 'sender')}, ${plural(receivers, 'receiver')}`
}
/** The start of a wait is known to about a second. */
export const waitedFor = (ms: Figure): string =>
  ms != null && ms < 1_000 ? '< 1 s' : duration(ms && ms - (ms % 1_000))

export const fileOf = (url: string | null): string => /[^/]*$/.exec(url?.split('?')[0] ?? '')![0]

/** True if `text` contains `search`, ignoring case and the spaces around `search`. */
export const matchesSearch = (text: string, search: string): boolean =>
  search === '' || text.toUpperCase().includes(search.trim().toUpperCase()) // the lower case of Σ depends on its position

// Finds what needs attention in one persistent group as a whole: runs that have failed, paused queues, a failing index.
//
// Invariant: it needs a few queries, however many runs there are.
import { receiver, type Sends } from '../../hosting/host.ts'
import { groupIndex } from '../../persistent/indexes/group-index.ts'
import { storeOf } from '../../persistent/store-of.ts'
import { limiterKey, PAUSED_STATUS } from '../../workflow/limits/limiter-protocol.ts'
import { StepFailed } from '../../workflow/status.ts'
import { parseConditions } from './conditions.ts'
import { MAX_PROBLEMS_OF_KIND } from '../problems/problems.ts'
import { isWorkflow, runSummary } from './runs.ts'

const MAX_COUNTED_WITHOUT_INDEX = 1_000
const TYPES = { code: 'string', endedAt: 'date', hasWarning: 'boolean' } as const
/** A refusal may be an ordinary end, such as a declined card. So it is a problem for a day, and an error until it is mended. */
const SEARCHES = {
  errors: { status: 'failed', where: `code=${StepFailed.code}` },
  refused: { status: 'failed', where: 'endedAt>-24h' },
  warned: { where: 'hasWarning=true' },
} as const

/** Some runs of a workflow: the query that lists them, their number, and one of them. */
export interface RunSet {
  readonly list: { readonly status?: string; readonly where?: string }
  readonly count: number
  /** True if there are more than `count`. */
  readonly isCut?: boolean
  readonly key: string
  readonly why: string
}
export interface TroubleWire extends Partial<Record<keyof typeof SEARCHES | 'stuck', RunSet | undefined>> {
  readonly group: string
  readonly indexError: string | null
  readonly paused: readonly string[]
}

export async function troubleOf(by: Sends, group: string): Promise<TroubleWire> {
  const index = await groupIndex(by, group).describe()
  const indexError = (index?.incomplete?.failed ?? 0) > 0 ? index!.incomplete!.why : null
  if (!isWorkflow(by, group)) return { group, indexError, paused: [] }
  const isIndexed = index !== undefined && (index.incomplete?.remaining ?? 0) === 0
  const [{ items }, stuck, errors, refused, warned] = await Promise.all([
    storeOf(by).keys({ group, status: PAUSED_STATUS, limit: MAX_PROBLEMS_OF_KIND }),
    byStatus(by, group, 'stuck'),
    ...(isIndexed
      ? [bySearch(by, group, SEARCHES.errors), refusedRuns(by, group), bySearch(by, group, SEARCHES.warned)]
      : [byStatus(by, group, 'failed')]),
  ])
  const paused = items.map(({ key }) => key.slice(limiterKey('').length))
  return { group, indexError, paused, stuck, errors, refused, warned }
}

/** An index has no "not equal", so this adds the codes on both sides of that of errors. */
async function refusedRuns(by: Sends, group: string): Promise<RunSet | undefined> {
  const list = SEARCHES.refused
  const side = (operator: string): Promise<RunSet | undefined> =>
    bySearch(by, group, { ...list, where: `${list.where} code${operator}${StepFailed.code}` })
  const sets = (await Promise.all([side('<'), side('>')])).filter(set => set !== undefined)
  return sets[0] && { ...sets[0], list, count: sets.reduce((sum, { count }) => sum + count, 0) }
}

async function bySearch(
  by: Sends,
  group: string,
  list: RunSet['list'] & { where: string },
): Promise<RunSet | undefined> {
  const { where: search, ...status } = list
  const where = { ...parseConditions(search, TYPES, receiver(by).core.platform.wall()), ...status }
  const index = groupIndex(by, group)
  const { count } = await index.count({ where })
  if (count === 0) return undefined
  const [last] = (await index.find({ where, orderBy: list.status && 'endedAt', reverse: true, limit: 1 })).items
  return last && { list, count, ...(await exampleOf(by, group, last.key)) }
}

async function byStatus(by: Sends, group: string, status: string): Promise<RunSet | undefined> {
  const { items, more } = await storeOf(by).keys({ group, status, limit: MAX_COUNTED_WITHOUT_INDEX })
  return (
    items[0] && { list: { status }, count: items.length, isCut: more, ...(await exampleOf(by, group, items[0].key)) }
  )
}

async function exampleOf(by: Sends, group: string, key: string): Promise<Pick<RunSet, 'key' | 'why'>> {
  return { key, why: (await runSummary(storeOf(by), { group, key }))?.reason ?? '' }
}

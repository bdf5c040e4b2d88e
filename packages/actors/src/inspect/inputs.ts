// Checks the queries of views and the inputs of actions, which come from outside as JSON.
//
// Invariant: what passes has only the known fields, each of its type and within its limit.
import { type ActionInput, type ActionName, InspectError, type ViewName, type ViewQuery } from './api.ts'

const MAX_TEXT_CHARS = 4_096
const MAX_LIMIT = 1_000
const MAX_PROFILE_SECONDS = 60
export const DEFAULT_LIMIT = 50

/** Returns what a field must be, if `value` is not that. */
type Check = (value: unknown) => string | undefined
type Fields<T> = { readonly [K in T extends unknown ? keyof T : never]: Check }

const is =
  (what: string, test: (value: unknown) => boolean): Check =>
  value =>
    test(value) ? undefined : what
const optional =
  (check: Check): Check =>
  value =>
    value === undefined ? undefined : check(value)
const isText = (value: unknown): value is string =>
  typeof value === 'string' && value.length <= MAX_TEXT_CHARS && value.isWellFormed()
const isRecord = (value: unknown): value is Record<string, unknown> =>
  typeof value === 'object' && value !== null && !Array.isArray(value)
const whole = (min: number, max: number): Check =>
  is(
    `a whole number from ${min} to ${max}`,
    value => Number.isInteger(value) && Number(value) >= min && Number(value) <= max,
  )
const oneOf = (...choices: string[]): Check =>
  is(`one of ${choices.join(', ')}`, value => choices.includes(value as string))

const text = is(`a string of at most ${MAX_TEXT_CHARS} characters`, isText)
const name = is(`a string of 1 to ${MAX_TEXT_CHARS} characters`, value => isText(value) && value !== '')
const target = is('{ actor } or { group, key }', value => {
  if (!isRecord(value)) return false
  const { actor, group, key } = value
  return Object.keys(value).length === 1 ? name(actor) === undefined : actor === undefined && !name(group) && !text(key)
})
const flag = is('true or false', value => typeof value === 'boolean')
const list = { search: optional(text), limit: optional(whole(1, MAX_LIMIT)) }
const page = { after: optional(is('the `next` of a page', value => typeof value === 'string')), limit: list.limit }
const key = { group: name, key: text }
const search = { group: name, status: optional(name), where: optional(name) }

const QUERIES: { readonly [N in Exclude<ViewName, 'actor'>]: Partial<Fields<ViewQuery<N>>> } = {
  about: {},
  problems: {},
  nodes: {},
  behaviors: {},
  actors: {
    ...list,
    by: optional(oneOf('busy', 'calls', 'mailbox', 'turn')),
    behavior: optional(text),
    node: optional(name),
    internal: optional(flag),
  },
  groups: list,
  replicas: {},
  replicatedKeys: { ...page, group: name },
  canStop: { node: name },
  move: { runsOn: name, from: optional(name) },
  shards: {},
  locks: list,
  waits: list,
  profile: { seconds: optional(whole(1, MAX_PROFILE_SECONDS)) },
  stored: {},
  keys: { ...page, ...search },
  messages: { ...page, group: optional(name), key: optional(text), only: optional(oneOf('reminders', 'failing')) },
  runs: { ...page, ...search, group: optional(name) },
  run: key,
  readers: {},
}
const INPUTS: { readonly [N in ActionName]: Fields<ActionInput<N>> } = {
  drain: { node: name },
  down: { node: name },
  move: { target, node: optional(name), thread: optional(whole(0, 4_095)) },
  end: { target },
  call: { target, handler: name, args: optional(is('an array', Array.isArray)) },
  replaceReplica: { group: name, from: name, to: name },
  decommission: { node: name, detach: optional(flag) },
  rebalanceReplicas: { detach: optional(flag) },
  acceptLoss: { node: name },
  deleteReplicated: { group: name },
  recover: { node: name },
  breakLock: {
    server: name,
    lock: name,
    token: optional(is('a string of digits', value => isText(value) && /^\d{1,40}$/.test(value))),
  },
  resume: key,
  cancel: { ...key, force: optional(flag) },
  signal: { ...key, name, value: () => undefined },
  retryRuns: { ...search, key: optional(text), force: optional(flag) },
  deleteRuns: { ...search, key: optional(text) },
  retry: { ...key, name },
  discard: { ...key, name, force: optional(flag) },
  backup: { folder: name, partial: optional(flag) },
}

/** Throws InspectError unless there is a view of this name, and it takes the query. */
export function checkQuery(view: string, query: unknown): void {
  if (view === 'actor') return checkFields(`view ${view}`, { query: target }, { query })
  if (!Object.hasOwn(QUERIES, view)) throw unknown('view', view, ['actor', ...Object.keys(QUERIES)])
  checkFields(`view ${view}`, QUERIES[view as keyof typeof QUERIES], query)
}
/** Throws InspectError unless there is an action of this name, and it takes the input. */
export function checkInput(action: string, input: unknown): void {
  if (!Object.hasOwn(INPUTS, action)) throw unknown('action', action, Object.keys(INPUTS))
  checkFields(`action ${action}`, INPUTS[action as ActionName], input)
}

function checkFields(what: string, fields: Readonly<Partial<Record<string, Check>>>, value: unknown): void {
  const refuse = (why: string): InspectError => new InspectError('bad-request', `${what}: ${why}`)
  if (!isRecord(value)) throw refuse('it takes an object')
  const other = Object.keys(value).find(field => !Object.hasOwn(fields, field))
  if (other !== undefined)
    throw refuse(`it has no '${other.slice(0, 100)}'; it takes ${Object.keys(fields).join(', ') || 'nothing'}`)
  for (const [field, check] of Object.entries(fields)) {
    const wanted = check!(value[field])
    if (wanted !== undefined) throw refuse(`${field} must be ${wanted}`)
  }
}
function unknown(kind: string, asked: string, known: readonly string[]): InspectError {
  return new InspectError(
    'not-found',
    `there is no ${kind} '${String(asked).slice(0, 100)}'; there are ${known.join(', ')}`,
  )
}

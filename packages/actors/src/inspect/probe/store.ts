// Reads the store of persistent actors for an inspector, through the client of one thread.
//
// Invariants:
// - Nothing here wakes a key, takes its ownership, or needs the user's code.
// - Looking never creates a store: the default one of a `dataDir` counts only once its file exists.
import { existsSync } from 'node:fs'
import { receiver, type Sends } from '../../hosting/host.ts'
import { storeOf } from '../../persistent/store-of.ts'
import { listMessages, type MessageInfo } from '../../persistent/messages/stored-messages.ts'
import { persistentGroups, PersistentThread } from '../../persistent/thread.ts'
import type { JsonText, MessageQuery, Page } from '../../store/contract.ts'
import { HIDDEN, decodeStoredJson, valueText, withoutLogins } from '../value-text.ts'
import type { KeyTarget, MessageRow, StoredGroupRow, StoredKey, ValueText } from '../views.ts'
import type { StoreLink } from './store-link.ts'
import type { ProbedThread } from './thread.ts'

const MAX_MESSAGES_OF_KEY = 100
/** The bodies in a list are cut shorter than a state, as there may be a thousand. */
export const MAX_LISTED_VALUE_CHARS = 1_000
const UNITS = Object.entries({ d: 86_400_000, h: 3_600_000, min: 60_000, s: 1_000 })

/** What a thread can tell of the store before anything is read. */
export interface StoreAccessWire {
  /** 2 for a store that is named or in use, 1 for a file in `dataDir` that may be left from other times, 0 for none. */
  readonly rank: number
  /** Why the thread cannot read the store now. */
  readonly error: string | null
  /** The persistent groups that the thread has spawned, or hosts. */
  readonly groups: readonly string[]
  /** Those that it has spawned. */
  readonly spawned: readonly string[]
}
export async function storeAccess(by: Sends, link: StoreLink): Promise<StoreAccessWire> {
  const error = (await link.check())?.readError ?? null
  const [{ core }, groups] = [receiver(by), persistentGroups(by)]
  const spawned = groups.filter(group => PersistentThread.of(core).indexes.has(group))
  return { rank: storeRank(core), error, groups, spawned }
}
function storeRank({ platform: { store }, storeClient }: ProbedThread): number {
  if (store === undefined) return 0
  if (storeClient !== undefined || !store.isInDataDir) return 2
  return store.file !== undefined && existsSync(store.file) ? 1 : 0
}

export interface StoreStatisticsWire {
  readonly store: { readonly kind: string; readonly location: string }
  readonly statistics: readonly Pick<StoredGroupRow, 'group' | 'failing' | 'backlogMs'>[]
}
export async function storeStatistics(by: Sends, groups: readonly string[]): Promise<StoreStatisticsWire> {
  const [client, now] = [storeOf(by), Math.floor(receiver(by).core.platform.wall())]
  const [{ kind, location }, all] = await Promise.all([client.health(), client.statistics(groups, now)])
  const statistics = all.map(({ oldestDue, ...rest }) => ({
    ...rest,
    backlogMs: oldestDue === null ? null : now - oldestDue,
  }))
  return { store: { kind, location }, statistics }
}

/** Writes stored JSON as the state of a running actor is written. */
export function storedText(json: JsonText, maxChars: number): ValueText {
  return maxChars <= 0 ? HIDDEN : valueText(decodeStoredJson(json), maxChars)
}

export async function storedKey(by: Sends, { group, key }: KeyTarget, maxChars: number): Promise<StoredKey | null> {
  const [stored, { items: messages }] = await Promise.all([
    storeOf(by).peek({ group, key }),
    storedMessages(by, { group, key, limit: MAX_MESSAGES_OF_KEY }, maxChars),
  ])
  if (stored === null && messages.length === 0) return null
  const state = stored === null ? valueText(undefined, maxChars) : storedText(stored.state, maxChars)
  return { group, key, version: stored?.version ?? 0, status: stored?.status ?? null, state, messages }
}

export async function storedMessages(by: Sends, query: MessageQuery, maxChars: number): Promise<Page<MessageRow>> {
  const { items, more } = await listMessages(by, query)
  return { items: items.map(item => messageRow(item, Math.min(maxChars, MAX_LISTED_VALUE_CHARS))), more }
}
function messageRow({ method, args, rule, error, retryAt, ...message }: MessageInfo, maxChars: number): MessageRow {
  return {
    ...message,
    handler: method.startsWith('~') ? null : method,
    body: storedText(args, maxChars),
    rule: rule === undefined ? null : describeRule(rule),
    error: error && withoutLogins(error),
    retryAt: retryAt ?? null,
  }
}
function describeRule(rule: NonNullable<MessageInfo['rule']>): string {
  if (!('every' in rule)) return `cron ${rule.cron}${rule.zone === undefined ? '' : ` (${rule.zone})`}`
  const [unit, ms] = UNITS.find(([, length]) => rule.every % length === 0) ?? ['ms', 1]
  return `every ${rule.every / ms} ${unit}`
}

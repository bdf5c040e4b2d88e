// `queueOf`: pauses and resumes the queue of a limit, and changes its numbers while it runs.
//
// Invariant: a change is stored before its promise resolves, and holds for the whole cluster until it is taken back.
import { checkOptions } from '../../client/check-options.ts'
import { KeyedRefs } from '../../core/actors/keyed-ref.ts'
import { describeValue, InvalidCall } from '../../core/errors.ts'
import { ownCodec } from '../../core/values/sendable.ts'
import type { Keyed } from '../../hosting/hosted.ts'
import { PersistentThread, type StoringThread } from '../../persistent/thread.ts'
import type { Limit, Startable } from '../context.ts'
import { limiterKey, type QueueRequest, settingsOf } from './limiter-protocol.ts'
import { checkLabel, checkLimit } from '../options.ts'
import { LIMIT } from '../run-store.ts'
import type { RunKey } from '../status.ts'

/** Where the queue of a limit stands. */
export interface QueueStatus {
  /** The name of the limit. */
  readonly name: string
  /** How many runs or steps hold a permit. Without a `concurrency`, they hold it only until they start. */
  readonly active: number
  /** How many runs or steps wait for a permit. */
  readonly waiting: number
  /** The concurrency in force. An idle queue forgets the numbers of the code. */
  readonly concurrency?: number | undefined
  /** The rate in force. */
  readonly rate?: Limit['rate']
  /** True from `pause` until `resume`. */
  readonly isPaused: boolean
  /** The end of a pause that a step has asked for with `RetryAfter`, in ms since 1970. */
  readonly heldUntil?: number
  /** True while numbers of `setLimit` go before those of the code. */
  readonly isOverridden: boolean
}

/** The runs or steps that share a limit. Each method resolves with the status after it. */
export interface Queue {
  /** Changes nothing. */
  status(): Promise<QueueStatus>
  /** Hands out no more permits, also after a restart. What holds one goes on, and new runs are still accepted. */
  pause(): Promise<QueueStatus>
  /** Ends a pause, also one that a step has asked for. */
  resume(): Promise<QueueStatus>
  /** Puts these numbers before those of the code, also after a deployment. `undefined` goes back to the code's. */
  setLimit(limit: Pick<Limit, 'concurrency' | 'rate'> | undefined): Promise<QueueStatus>
}

/**
 * Returns the queue of a workflow's limit: `await queueOf(mails).pause()`. Pass `name` for the limit of a step, or for one
 * that a function has named. Throws InvalidCall if the group is not that of a workflow.
 */
export function queueOf<W extends Startable<never, unknown>>(group: Keyed<W>, name?: string): Queue {
  const refs: unknown = group
  if (!(refs instanceof KeyedRefs && refs.protocol.methods.has(LIMIT))) {
    const what = refs instanceof KeyedRefs ? `'${refs.group.name}'` : describeValue(refs)
    throw new InvalidCall(`queueOf: ${what} is not the group of a workflow; pass what spawning sharded(workflow) gave`)
  }
  if (name !== undefined) checkLabel('queueOf: the name', name)
  const given = { group: refs.group.name, key: limiterKey(name ?? '') }
  const send = async (request: QueueRequest): Promise<QueueStatus> =>
    await ask(refs, name === undefined ? await ask(refs, given, { kind: 'locate' }) : given, request)
  const queue: Queue = {
    status: () => send({ kind: 'status' }),
    pause: () => send({ kind: 'control', change: { isPaused: true } }),
    resume: () => send({ kind: 'control', change: { isPaused: false, heldUntil: 0 } }),
    async setLimit(limit) {
      if (limit === undefined) return await send({ kind: 'control', change: { override: null } })
      checkOptions('setLimit', limit, ['concurrency', 'rate'])
      return await send({ kind: 'control', change: { override: settingsOf(checkLimit('setLimit: limit', limit)) } })
    },
  }
  return sendable(queue, () => [group as never, name])
}
const sendable = ownCodec('troupe queue', queueOf)

async function ask<T>(refs: KeyedRefs, { group, key }: RunKey, request: QueueRequest): Promise<T> {
  const keys =
    group === refs.group.name ? refs : PersistentThread.of(refs.group.core as StoringThread).refs.group(group)
  return (await keys.at(key).askUnknown(LIMIT, [request])) as T
}

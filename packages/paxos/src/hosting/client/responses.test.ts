import type { Later, Ref } from '@troupe/actors'
import { expect, test } from 'vitest'
import { type ProxyContext, initialProxyState } from './calls.ts'
import { handleResponse } from './responses.ts'
import { isBetterLeader } from './leader-search.ts'
import type { ReplicaEndpoint } from '../replica-messages.ts'

const gateway = (): ProxyContext => ({ state: initialProxyState('g'), pipe() {} }) as unknown as ProxyContext

test('a session in use stays, although one that was asked for twice is opened twice', () => {
  const ctx = gateway()
  for (const session of [1, 2]) handleResponse(ctx, ['open', 0, { kind: 'opened', session }])
  expect(ctx.state.session).toBe(1)
})

test('what a session that was forgotten cannot have applied goes again in a new one, and only that', () => {
  const ctx = gateway()
  const { state } = ctx
  const failed: string[] = []
  const add = (name: string, open?: number): void => {
    const reply = { reject: () => failed.push(name) } as unknown as Later<unknown>
    const call = { reply, startedAt: 0, until: 0, sender: undefined, isSent: open !== undefined }
    state.pending.set(state.next++, {
      ...call,
      command: { bytes: new Uint8Array() },
      position: 0,
      ...(open && { open }),
    })
  }
  state.session = 7
  add('sent once', 1)
  add('sent behind it', 1)
  add('not sent')
  for (const number of [1, 2]) handleResponse(ctx, ['call', number, { kind: 'expired' }, 7])
  expect([state.session, state.next, failed]).toEqual([0, 4, []])
  expect([...state.pending.values()].map(({ isSent }) => isSent)).toEqual([false, false, false])

  state.session = 8
  add('perhaps applied before', 2)
  handleResponse(ctx, ['call', 4, { kind: 'expired' }, 8])
  expect([state.next, failed]).toEqual([4, ['perhaps applied before']])
})

test('one that has stood still, and takes itself for the leader still, is not asked again', () => {
  const ctx = gateway()
  const { state } = ctx
  const [one, two] = ['one', 'two'].map(id => ({ id }) as unknown as Ref<ReplicaEndpoint>) as [
    Ref<ReplicaEndpoint>,
    Ref<ReplicaEndpoint>,
  ]
  const says = (round: number | undefined, isRelayed = false): boolean =>
    isBetterLeader(ctx, two, true, isRelayed, round === undefined ? undefined : { round, node: 'two' })
  expect([says(1), says(1, true)]).toEqual([true, true])
  Object.assign(state, { leader: one, ballot: { round: 5, node: 'one' } })
  expect([says(4), says(6), says(6, true)]).toEqual([false, true, false])
  // of an earlier release, which does not say its ballot
  expect(says(undefined)).toBe(true)
  state.isRelayed = true
  expect(says(5)).toBe(true)
})

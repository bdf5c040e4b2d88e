import { expect, test } from 'vitest'
import { onHandshake, onHostFound } from './handshake.ts'

const answered = { id: 'b~1', hasAnswered: true, hearsAll: true }
const request = { id: 'b~1', isAnswer: false, hearsAll: true }

test('`onHostFound` sends a request only to an incarnation that has not introduced itself', () => {
  expect(onHostFound(answered, 'b~1')).toBeUndefined()
  expect(onHostFound(answered, 'b~2')).toMatchObject({ peer: { hasAnswered: false }, send: ['request'] })
})

test('`onHandshake` answers a request after the statuses, and does not reply to an answer', () => {
  expect(onHandshake(answered, request)).toEqual({ peer: answered, send: ['statuses', 'answer'] })
  expect(onHandshake(undefined, { ...request, isAnswer: true })).toEqual({ peer: answered, send: [] })
})

test('`onHandshake` asks a restarted node for a new answer', () => {
  const { peer, send } = onHandshake(answered, { ...request, id: 'b~2' })
  expect(peer.hasAnswered).toBe(false)
  expect(send).toEqual(['statuses', 'answer', 'request-unless-ready'])
})

import { expect, test } from 'vitest'
import * as frame from './channel-frame.ts'

test.each([
  ['PUT_BY_GAUGE', 0, 2, 1],
  ['PUT_BY_REPORT', 0, 2, 2],
  ['CLOSE_IF_OPEN', 0, 6, -1],
  ['CLOSE_IF_OPEN', 5, 6, -6],
  ['PROBE', 7, 8, 7],
  ['WATCH_ROOM', 0, 8, -1],
  ['FLUSH', 0, 9, -1],
  ['DEPART', 3, 10, 3],
  ['NOTICE', 0, 19, -1],
  ['FLUSHED', 0, 24, -1],
] as const)('%s with ticket %i is sent as code %i and ticket %i, as 0.5.0 expects', (name, ticket, code, sent) => {
  const op = { ...frame }[name]
  const message = Object.assign(new frame.ChannelFrame(), { op, ticket })
  expect([message.op & frame.CODE, frame.wireTicketOf(message)]).toEqual([code, sent])
  frame.readChannelFrame(Int32Array.of(0, 0, 0, 1, code << 24, 0, 0, sent), 0, false, message)
  expect([message.op, frame.wireTicketOf(message)]).toEqual([op, sent])
})

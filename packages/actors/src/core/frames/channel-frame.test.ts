import { expect, test } from 'vitest'
import * as frame from './channel-frame.ts'

const SERIAL_HIGH = 3 << 16
const headerOf = (code: number, ticket: number): Int32Array =>
  Int32Array.of(0, 0, 0, 1, (code << 24) | SERIAL_HIGH, 0, 0, ticket)
function read(header: Int32Array): frame.ChannelFrame {
  const message = new frame.ChannelFrame()
  frame.readChannelFrame(header, 0, false, message)
  return message
}

test.each([
  ['NOTICE', 0, 62, 19, -1],
  ['FLUSHED', 0, 63, 24, -1],
  ['PUT_BY_GAUGE', 0, 64, 2, 1],
  ['PUT_BY_REPORT', 0, 65, 2, 2],
  ['PUT_BACK', 0, 66, 2, 3],
  ['ABANDON', 9, 67, 5, -10],
  ['PREFETCH', 64, 68, 13, -65],
  ['REFILL', 9, 69, 12, -10],
  ['CLOSE_IF_OPEN', 0, 70, 6, -1],
  ['CLOSE_IF_OPEN', 5, 70, 6, -6],
  ['PROBE', 7, 71, 8, 7],
  ['WATCH_ROOM', 0, 72, 8, -1],
  ['IDLE', 0, 73, 8, -2],
  ['FLUSH', 0, 74, 9, -1],
  ['DEPART', 3, 75, 10, 3],
] as const)(
  'the channel frame %s with ticket %i is decoded from code %i, and from the code %i and ticket %i of 0.8.0',
  (...row) => {
    const [name, ticket, code, oldCode, oldTicket] = row
    const message = read(headerOf(code, ticket))
    expect([message.op, message.ticket]).toEqual([{ ...frame }[name], ticket])
    expect(frame.isToHome(code)).toBe(frame.isToHome(oldCode))
    expect(frame.isPut(code)).toBe(frame.isPut(oldCode))
    expect(read(headerOf(oldCode, oldTicket))).toMatchObject({
      op: code,
      key: message.key,
      ...(ticket > 0 && { ticket }),
    })
  },
)

test.each([
  ['PUT', 0],
  ['WITHDRAW', 9],
  ['CLOSE', 0],
  ['WANT', 0],
  ['SWITCHED', frame.PRODUCED_EPOCH],
  ['BYE', 0],
  ['ROOM', -1],
] as const)('%s with ticket %i is not taken for an old form', (name, ticket) => {
  const op = { ...frame }[name]
  expect(read(headerOf(op, ticket))).toMatchObject({ op, ticket })
})

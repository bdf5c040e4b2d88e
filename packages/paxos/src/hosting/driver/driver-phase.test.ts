import { expect, test } from 'vitest'
import { type DriverEvent, type DriverPhase, nextPhase } from './driver-phase.ts'

const after = (...events: DriverEvent[]): DriverPhase => events.reduce<DriverPhase>(nextPhase, 'open')

test('a driver that is held twice opens only when both reasons have ended, in either order', () => {
  for (const holds of [
    ['appliedAhead', 'checksumProposed'],
    ['checksumProposed', 'appliedAhead'],
  ] as const) {
    expect(after(...holds, 'synced')).toBe('heldForChecksum')
    expect(after(...holds, 'checksumSettled')).toBe('heldForDisk')
    expect(after(...holds, 'synced', 'checksumSettled')).toBe('open')
    expect(after(...holds, 'checksumSettled', 'synced')).toBe('open')
  }
})

test('a closing driver never opens again', () => {
  expect(after('checksumProposed', 'close', 'checksumSettled', 'appliedAhead', 'closed')).toBe('closed')
  expect(() => after('close', 'closed', 'synced')).toThrow("got 'synced' while it was closed")
})

test('a checksum cannot settle unless it was proposed', () => {
  expect(() => after('checksumSettled')).toThrow('while it was open')
})

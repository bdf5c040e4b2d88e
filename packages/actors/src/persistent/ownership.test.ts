import { describe, expect, test } from 'vitest'
import { VOID_EPOCH } from '../store/contract.ts'
import { type Conditions, Ownership } from './ownership.ts'

const WELL: Conditions = { isLeased: true, quorumOverrides: 0, areTurnsStored: true }
const EVENTS: Record<string, (key: Ownership) => string | void> = {
  leased: key => key.leaseChecked(true),
  unleased: key => key.leaseChecked(false),
  locked: key => key.locked(3),
  visit: key => key.visit(),
  putOff: key => key.putOff(),
  claimedNew: key => key.claimed(0, WELL),
  claimedStored: key => key.claimed(7, WELL),
  claimedUnleased: key => key.claimed(7, { ...WELL, isLeased: false }),
  loaded: key => key.loaded(WELL),
  loadedUnstored: key => key.loaded({ ...WELL, areTurnsStored: false }),
  started: key => key.started(WELL),
  recheck: key => key.recheck(),
  reload: key => key.reload(),
  stop: key => key.stop(),
  end: key => key.end(),
}
function after(events: string, reloadsInPlace = true): Ownership {
  const key = new Ownership(reloadsInPlace)
  for (const event of events.split(' ')) EVENTS[event]!(key)
  return key
}

const READY = 'leased locked claimedNew loaded started'
const WAITING = { leased: 'lock awaitingLock', unleased: 'pollLease awaitingLease' }
const LOCKING = { ...WAITING, locked: 'claim claiming' }
const RETRY = 'retry awaitingLease'
const claims = (claimedNew: string, claimedStored = claimedNew) => ({
  claimedNew,
  claimedStored,
  claimedUnleased: RETRY,
  putOff: 'undefined putOff',
})
/** For each state: the events that lead to it, and the action and next phase of each event that it allows. */
const STATES: [string, Record<string, string>][] = [
  ['unleased', WAITING],
  ['leased', { ...LOCKING, visit: 'start starting' }],
  ['leased locked', claims('load loading')],
  ['leased locked putOff', WAITING],
  ['leased locked putOff leased locked', claims('load loading')],
  ['leased locked claimedNew', { loaded: 'start starting', loadedUnstored: 'start starting' }],
  ['leased locked claimedNew loaded', { started: 'serve ready' }],
  [READY, { recheck: RETRY, reload: RETRY }],
  [`${READY} recheck`, WAITING],
  [`${READY} recheck leased`, { ...LOCKING, visit: 'restart stopping' }],
  [`${READY} recheck leased locked`, claims('serve ready', 'storedElsewhere stopping')],
  [`${READY} reload`, WAITING],
  [`${READY} reload leased`, { ...LOCKING, visit: 'restart stopping' }],
  [`${READY} reload leased locked`, claims('reload loading')],
  [`${READY} reload leased locked claimedUnleased leased locked`, claims('reload loading')],
  [`${READY} reload leased locked claimedStored`, { loaded: 'serve ready', loadedUnstored: 'usedElsewhere stopping' }],
  ['leased visit', { started: 'serve visiting' }],
  ['leased visit started', { reload: 'restart stopping' }],
]

describe.for(STATES)('after %s', ([path, allowed]) => {
  test('each event does what the table says, or throws and changes nothing', () => {
    const expected: Record<string, string> = { ...allowed, stop: 'stop stopping', end: 'release ended' }
    for (const [name, outcome] of Object.entries(expected)) {
      const key = after(path)
      expect([name, `${String(EVENTS[name]!(key))} ${key.phase}`]).toEqual([name, outcome])
    }
    for (const name of Object.keys(EVENTS).filter(event => !(event in expected))) {
      const key = after(path)
      expect(() => EVENTS[name]!(key)).toThrow('cannot handle')
      expect(key).toEqual(after(path))
    }
  })

  test.for(['stop', 'end'])('and %s, each event but the end is ignored', last => {
    const key = after(`${path} ${last}`)
    for (const name of Object.keys(EVENTS).filter(event => event !== 'end')) expect(EVENTS[name]!(key)).toBeUndefined()
    expect(key).toEqual(after(`${path} ${last}`))
    expect([key.end(), key.phase]).toEqual([last === 'stop' ? 'release' : undefined, 'ended'])
  })
})

test('commits carry the epoch of a claim only once it counts', () => {
  const reload = `${READY} reload leased locked claimedStored`
  const paths = ['leased locked claimedUnleased', reload, `${reload} loadedUnstored`]
  expect(paths.map(path => after(path).epoch)).toEqual([0, 0, 0])
  expect(after('leased locked claimedStored')).toMatchObject({ epoch: 7, term: 3, hasStarted: false })
  expect([after(`${reload} loaded`).epoch, after('leased visit').epoch]).toEqual([7, VOID_EPOCH])
})

test('no path leads to ready under a lease that an operator has restored', () => {
  const now = { ...WELL, quorumOverrides: 1 }
  expect(after('leased locked claimedNew loaded').started(now)).toBe('overridden')
  expect(after(`${READY} recheck leased locked`).claimed(0, now)).toBe('overridden')
  expect(after(`${READY} reload leased locked claimedStored`).loaded(now)).toBe('overridden')
})

test('a key with more in memory than its state restarts instead of reloading', () => {
  expect(after(READY, false).reload()).toBe('restart')
})

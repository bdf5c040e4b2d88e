// What a key asks of the store beside other processes, and when its turns may start. The test gives the store's answers.
import { beforeEach, describe, expect, test, vi } from 'vitest'
import { elapse, fakeClock, sleep } from '../../test/fixtures/fake-clock.ts'
import type { PresenceView } from '../store/presence.ts'
import { LOCK_MS, type LockAnswer } from '../store/process-tables.ts'
import { KeyLock } from './key-lock.ts'
import { Sharing } from './sharing.ts'

const HELD: LockAnswer = { isHeld: true, isPinned: false, isWanted: false, hasMessages: false, epoch: 1 }

function idleKey() {
  const platform = { ...fakeClock(), store: { defer: (run: () => void) => run() } }
  return {
    group: 'g',
    key: 'k',
    ownership: { epoch: 1, term: 1 },
    hooks: {},
    isReady: true,
    isKeptAwake: false,
    core: { platform, later: platform.later, sleep, directory: [] },
    cell: { status: 'running', extra: { feed: { hasListeners: false } } },
    commits: { isBusy: false },
    inbox: {},
    data: {},
    lifecycle: { resume: vi.fn<() => void>(), reload: vi.fn<() => void>() },
  }
}
let key: ReturnType<typeof idleKey>
beforeEach(() => void (key = idleKey()))

describe('a lock', () => {
  let sharing: Pick<Sharing, 'mode' | 'term'>
  let lock: KeyLock
  function poll(answer: Partial<LockAnswer> = {}, meanwhile?: () => unknown): string {
    const { action } = lock.request()
    meanwhile?.()
    lock.receive({ ...HELD, ...answer })
    return action
  }
  beforeEach(() => {
    sharing = { mode: 'shared', term: 2 }
    lock = new KeyLock(sharing as Sharing, key as never)
    lock.permits(false)
    poll()
  })

  test('stays while turns ask for it, and is then given up for good', () => {
    expect([lock.permits(false), poll(), poll(), lock.dueAt]).toEqual([true, 'lock', 'unlock', Infinity])
    expect(lock.permits(false)).toBe(false)
  })

  test('is requested again for a turn that comes while it is given up', () => {
    expect([poll({}, () => lock.permits(false)), lock.dueAt, poll()]).toEqual(['unlock', 0, 'lock'])
  })

  test('of a key that stops is given up at once', () => {
    key.isKeptAwake = true
    expect([poll({}, () => (key.cell.status = 'stopped')), lock.dueAt]).toEqual(['pin', 0])
    expect([poll(), lock.dueAt]).toEqual(['unlock', Infinity])
  })

  test('is taken for subscribers only if the key has changed', () => {
    key.cell.extra.feed.hasListeners = true
    expect([poll(), poll({ epoch: 2 }), poll()]).toEqual(['unlock', 'unlock', 'lock'])
  })

  test('yields after a slice, which a slow start does not use up', async () => {
    key.isReady = false
    await elapse(500)
    poll({ isWanted: true })
    key.isReady = true
    expect(lock.permits(false)).toBe(true)
    await elapse(100)
    poll({ isWanted: true })
    expect([lock.permits(false), lock.permits(true), poll()]).toEqual([false, true, 'unlock'])
  })

  test('that was lost starts no turn on the old state, which is read again after its commit', () => {
    key.commits.isBusy = true
    poll({ isHeld: false })
    poll({ epoch: 2 })
    expect([lock.permits(false), key.lifecycle.reload.mock.calls.length]).toEqual([false, 0])
    key.commits.isBusy = false
    poll({ epoch: 2 })
    expect(key.lifecycle.reload).toHaveBeenCalledOnce()
  })

  test('outlasts the other process until the state is known to be current', () => {
    sharing.mode = 'alone'
    key.commits.isBusy = true
    expect([poll({ epoch: 2 }), lock.endIfNeedless(), key.ownership.term]).toEqual(['unlock', false, 1])
    key.ownership.epoch = 2
    expect([poll({ epoch: 2 }), lock.endIfNeedless(), key.ownership.term]).toEqual(['unlock', true, 2])
  })
})

describe('a thread', () => {
  function newThread() {
    let next: PromiseWithResolvers<PresenceView>
    const lock = vi.fn<(batch: { evicts: boolean }) => unknown>(async () => [HELD])
    const store = { lock, presence: () => (next = Promise.withResolvers()).promise }
    const sharing = new Sharing(key.core as never, store as never)
    const show = (mode: PresenceView['mode'], leaseMs = 60_000): Promise<unknown> => {
      next.resolve({ mode, term: 1, beat: 1, departedAt: 0, leaseMs })
      return elapse(0)
    }
    return { sharing, lock, show, permits: () => sharing.permits(key as never, false) }
  }

  test('neither spawns nor locks until the other process has noticed it', async () => {
    const { sharing, lock, show, permits } = newThread()
    const admitted = vi.fn<() => void>()
    void sharing.admitted!.then(admitted)
    permits()
    await show('waiting')
    expect([admitted.mock.calls, lock.mock.calls]).toEqual([[], []])
    await show('shared')
    expect([admitted.mock.calls.length, permits()]).toEqual([1, true])
  })

  test('that turns out to be alone lets its keys go on without a request', async () => {
    const { lock, show, permits } = newThread()
    permits()
    await show('alone')
    expect([key.lifecycle.resume.mock.calls.length, permits(), lock.mock.calls]).toEqual([1, true, []])
  })

  test('evicts nobody just after a lapsed view or a failed request, which it repeats after a pause', async () => {
    const { lock, show, permits } = newThread()
    const evictsAfter = (ms: number): Promise<boolean> => elapse(ms).then(() => lock.mock.lastCall![0].evicts)
    key.isKeptAwake = true
    await show('shared', 0)
    permits()
    await show('shared')
    expect([await evictsAfter(0), await evictsAfter(2 * LOCK_MS)]).toEqual([false, true])
    lock.mockClear().mockRejectedValue(new Error('down'))
    expect(await evictsAfter(1_000)).toBe(false)
    expect(lock.mock.calls.length).toBeLessThan(7)
  })

  test('does not put off the request of one key for the later poll of another', async () => {
    const { sharing, lock, show, permits } = newThread()
    permits()
    await show('shared')
    lock.mockClear()
    sharing.permits({ ...key, key: 'other' } as never, false)
    permits()
    await elapse(1)
    expect(lock.mock.calls).toMatchObject([[{ requests: [{ key: 'other' }] }]])
  })
})

// Wrong options that released programs may have are named in a warning.
import { stub } from '@troupe/actors/testing'
import { type LockServer, lockServer, mutex } from '@troupe/lock'
import { replicated } from '@troupe/paxos'
import { expect, test, vi } from 'vitest'

test('a mistyped `renew` and a misspelt quorum are named', () => {
  using warn = vi.spyOn(console, 'warn').mockImplementation(() => {})
  mutex(stub<LockServer>({}), 'm', { renew: 'false' as never })
  replicated(lockServer, { quorums: { acept: 1 } as never })
  expect(warn.mock.calls.flat()).toEqual([
    expect.stringContaining('renew must be of type boolean'),
    expect.stringContaining('there is no option "acept"'),
  ])
})

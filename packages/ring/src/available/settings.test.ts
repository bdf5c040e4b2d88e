import { expect, test } from 'vitest'
import { type AvailableSettings, describeDifference } from './settings.ts'

const posts: AvailableSettings = {
  ...{ group: 'posts', behavior: { name: 'post' }, shards: 1, init: undefined, idle: Infinity },
  ...{ copies: 3, write: 2, least: 1, isDurable: true, merged: undefined },
}

test('an option that only one side has is a difference', () => {
  expect(describeDifference(posts, { ...posts, read: undefined })).toBeUndefined()
  expect(describeDifference(posts, { ...posts, read: 2 })).toBe('without read; this one has 2')
  expect(describeDifference({ ...posts, read: 2 }, posts)).toBe('with read 2; this one has none')
  expect(describeDifference(posts, { ...posts, write: 1 })).toBe('with write 2; this one has 1')
})

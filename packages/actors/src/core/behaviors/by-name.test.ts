import { expect, test } from 'vitest'
import { Sources } from './by-name.ts'
import type { BehaviorThread } from './thread.ts'

test("a wrapper that has the name of one of Troupe's is refused, with both modules", async () => {
  const sources = new Sources({ upgrades: { urlOf() {}, offered: new Set() }, sleep() {} } as unknown as BehaviorThread)
  sources.learn([
    { kind: 'behavior', name: 'twin cart', url: 'file:///cart.ts', isInternal: false },
    { kind: 'wrapper', name: 'twin wrapper', url: 'file:///troupe.js', isInternal: true },
    { kind: 'wrapper', name: 'twin wrapper', url: 'file:///mine.ts', isInternal: false },
  ])
  const found = sources.find({ name: 'twin wrapper', options: [], inner: { name: 'twin cart' } })
  await expect(found).rejects.toThrow("several modules define 'twin wrapper': file:///troupe.js, file:///mine.ts")
})

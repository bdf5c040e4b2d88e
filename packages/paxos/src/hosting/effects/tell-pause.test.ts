// A node's part in the pause of a backup, on a simulated clock.
import { simulate } from '@troupe/actors/testing'
import { expect, test } from 'vitest'
import { applyPause, type Pauses, remainingPauseMs } from './tell-pause.ts'

test('a pause lasts while any backup renews it, and one with a gap is not confirmed', async () => {
  await simulate(1, async system => {
    const pauses: Pauses = new Map()
    const send = (backup: string, step: 'pause' | 'renew' | 'resume'): Promise<boolean> =>
      applyPause(system, pauses, [], { backup, step })
    expect([await send('alive', 'pause'), await send('stalled', 'pause')]).toEqual([true, true])
    await system.sleep(20_000)
    expect(await send('alive', 'renew')).toBe(true)
    await system.sleep(20_000)
    expect(await send('stalled', 'resume')).toBe(false)
    expect(remainingPauseMs(system, pauses)).toBeGreaterThan(0)
    expect(await send('alive', 'resume')).toBe(true)
    expect(remainingPauseMs(system, pauses)).toBe(0)
    expect(await send('unknown to a restarted node', 'renew')).toBe(false)
  })
})

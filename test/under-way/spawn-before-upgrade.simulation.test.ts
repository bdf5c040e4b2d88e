import { behavior, goroutine, thread } from '@troupe/actors'
import { simulateNodes } from '@troupe/actors/testing'
import { expect, test } from 'vitest'

const napper = goroutine(import.meta, 'napper', ctx => ctx.sleep(100))
const bystander = behavior(import.meta, { name: 'bystander', state: () => 0, handlers: {} })

test.each(['spawn', 'go'])('a %s that is on its way when an upgrade begins succeeds', async call => {
  for (let seed = 1; seed <= 12; seed++)
    await simulateNodes(
      seed,
      async cluster => {
        const [system, on] = [cluster.system('a'), thread(1)]
        const started = call === 'go' ? system.go(napper(), { on }).done : system.spawn(bystander, undefined, { on })
        const outcome = started.then(() => 'ok', String)
        await system.upgrade(new URL('./unrelated.ts', import.meta.url))
        expect(await outcome).toBe('ok')
      },
      { nodes: 1 },
    )
})

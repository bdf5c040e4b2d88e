// A moved actor's goroutines and tasks stay on its old thread, and must not keep its state alive there.
import { setImmediate } from 'node:timers/promises'
import { setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'
import { behavior, goroutine, thread } from '@troupe/actors'
import { simulate } from '@troupe/actors/testing'
import { expect, test } from 'vitest'

setFlagsFromString('--expose-gc')
const collect = runInNewContext('gc') as () => void
const states: WeakRef<object>[] = []
/** Stands for whatever a thread still holds of an actor that has left it. */
const oldTasks: unknown[] = []
const ignore = (): void => {}

const nap = goroutine(import.meta, 'endless nap', ctx => ctx.sleep(1e9))
const keeper = behavior(import.meta, {
  name: 'task keeper',
  state: () => ({ tasks: [] as unknown[] }),
  started(ctx) {
    states.push(new WeakRef(ctx.state))
    const tasks = (ctx.state.tasks = (['job', 'service'] as const).map(kind =>
      ctx.go(nap(), { localName: kind, kind }),
    ))
    oldTasks.push(tasks)
    for (const { done } of tasks) done.catch(ignore)
  },
  handlers: {},
})

test('the tasks of an actor that has moved do not keep its old states in memory', async () => {
  await simulate(1, async sim => {
    const ref = await sim.spawn(keeper, undefined, { on: thread(1) })
    for (const to of [2, 1, 2, 1]) await ref.move(thread(to))
  })
  await setImmediate()
  collect()
  expect(states.map(state => state.deref() !== undefined).slice(0, -1)).toEqual([false, false, false, false])
  expect(oldTasks).toHaveLength(5)
})

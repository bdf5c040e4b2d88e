// Steps whose calls are rejected for overload.
import { behavior, MailboxFull } from '@troupe/actors'
import { persistent } from '@troupe/actors/persistent'
import { sharded } from '@troupe/ring'
import { expect, test } from 'vitest'
import { deployed } from './scripted.ts'
import { inWorld } from './simulated.ts'

let print: () => Promise<void>
const printer = behavior(import.meta, { name: 'printer', state: () => 0, handlers: { label: () => print() } })

test.for(['without', 'with'])('a burst of steps %s an undo that ask one slow actor only takes longer', kind =>
  inWorld(async world => {
    world.sim.on('deadLetter', () => {})
    print = () => world.sleep(500)
    await world.sim.spawn(sharded(persistent(printer), { shards: 1 }))
    const options = kind === 'with' ? { attempts: 2, undo() {} } : { attempts: 2 }
    deployed.job = ctx => ctx.step('label', step => step.group(printer).at('hall').with(step).ask.label(), options)
    const runs = await Promise.allSettled(Array.from({ length: 100 }, (_, n) => world.run(`${n}`).ask.run()))
    expect(runs.filter(({ status }) => status === 'rejected')).toEqual([])
  }),
)

test.for([
  ['rejections use up one attempt for each deadline', undefined, 'no', 5],
  ['a rejection of a call that may have run uses up an attempt', undefined, 'unknown', 0],
  ['a step with a single attempt is not repeated', 1, 'no', 0],
] as const)('%s', ([, attempts, ran, minutes]) =>
  inWorld(async world => {
    const rejected = (): Promise<never> => Promise.reject(new MailboxFull('it is full', { cause: 'overload', ran }))
    deployed.job = ctx => ctx.step('label', rejected, { attempts, deadline: 60_000, backoff: { longest: 2_000 } })
    await expect(world.run().ask.run()).rejects.toMatchObject({
      data: { attempts: attempts ?? 5, code: 'mailbox-full' },
    })
    expect(Math.round(world.sim.now() / 60_000)).toBe(minutes)
  }),
)

test('work before a rejected ask is repeated no more often than the attempts that the step has set', () =>
  inWorld(async world => {
    world.sim.on('deadLetter', () => {})
    print = () => world.sleep(500)
    const hall = (await world.sim.spawn(sharded(printer, { shards: 1 }))).at('hall')
    const attempts = new Set<number>()
    const payAndPrint = async ({ attempt }: { attempt: number }): Promise<void> => {
      await world.sleep(1)
      attempts.add(attempt)
      await hall.ask.label()
    }
    deployed.job = ctx => ctx.step('label', payAndPrint, { attempts: 2 })
    await Promise.allSettled(Array.from({ length: 100 }, (_, n) => world.run(`${n}`).ask.run()))
    expect([...attempts]).toEqual([1, 2])
  }))

// A replicated actor reports faults and dead letters as a plain one does: once, whoever runs or replays the call.
import { behavior, type Ref, Refusal, type System } from '@troupe/actors'
import { simulateNodes } from '@troupe/actors/testing'
import { replicated } from '@troupe/paxos'
import { expect, test } from 'vitest'

const broken = behavior(import.meta, {
  name: 'broken',
  state: () => ({}),
  handlers: {
    fail(): void {
      throw new Error('bug')
    },
    peek(): void {
      throw new Error('bug')
    },
    refuse(): void {
      throw new Refusal('no')
    },
    unsendable: (): unknown => new URL('shop:ann'),
    schedule: ctx => void ctx.after(10, 'fail'),
    observe: (ctx, other: Ref<object>) => ctx.watch(other, 'fail'),
    pass: (_, to: Ref<{ fail(): void }>) => to.tell.fail(),
  },
  options: { peek: { readonly: true } },
  supervision: { onFault: 'resume' },
})

function listen(system: System, heard: string[]): void {
  system.on('fault', ({ actor, method, error }) => heard.push(`${actor}.${method}: ${(error as Error).message}`))
  system.on('deadLetter', ({ to, method, reason, count }) => heard.push(`${to}.${method}: ${count} ${reason}`))
}

test('each fault and dead letter is reported once, by a group of three on three nodes', async () => {
  await simulateNodes(1, async cluster => {
    const a = cluster.system('a')
    const heard: string[] = []
    for (const name of ['a', 'b', 'c']) listen(cluster.system(name), heard)
    const ref = await a.spawn(replicated(broken, { durable: false }))
    const sender = await a.spawn(replicated(broken, { name: 'sender', durable: false }))
    const watched = await a.spawn(broken)
    const untyped = ref as unknown as Ref<Record<string, () => void>>
    const cases: [() => unknown, string[]][] = [
      [() => ref.tell.fail(), ['broken.fail: bug']],
      [() => ref.ask.fail().catch(() => {}), ['broken.fail: bug']],
      [() => ref.tell.peek(), ['broken.peek: bug']],
      [() => ref.ask.peek().catch(() => {}), ['broken.peek: bug']],
      [() => ref.ask.schedule(), ['broken.fail: bug']],
      [() => ref.ask.observe(watched).then(() => watched.stop()), ['broken.fail: bug']],
      [() => sender.ask.pass(ref), ['broken.fail: bug']],
      [() => untyped.tell['missing']!(), ['broken.missing: 1 unknown']],
      [() => ref.tell.refuse(), []],
      [() => ref.tell.unsendable(), []],
    ]
    for (const [act, expected] of cases) {
      await act()
      await a.sleep(1_000)
      expect([String(act), heard.splice(0)]).toEqual([String(act), expected])
    }
  })
})

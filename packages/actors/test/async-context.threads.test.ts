// Code of actors runs in the async context that was there when the system was made, never in that of whoever sent
// something at that moment: else one user's AsyncLocalStorage would be seen by what runs for another.
import { AsyncLocalStorage } from 'node:async_hooks'
import { behavior, createSystem, goroutine, thread } from '@troupe/actors'
import { expect, test } from 'vitest'

const user = new AsyncLocalStorage<string>()
const on = thread(0)
const seen = (): string => user.getStore() ?? 'nobody'

const witness = behavior(import.meta, {
  name: 'witness',
  state: () => ({ seen: [] as string[] }),
  started: ctx => void ctx.state.seen.push(`started: ${seen()}`),
  handlers: {
    place: () => seen(),
    async later() {
      await new Promise(done => setTimeout(done, 1))
      return seen()
    },
    begin(ctx) {
      ctx.after(1, 'note', 'timer')
      ctx.pipe(Promise.resolve('pipe'), 'note')
    },
    note: (ctx, what: string) => void ctx.state.seen.push(`${what}: ${seen()}`),
    all: ctx => ctx.state.seen,
  },
})
const body = goroutine(import.meta, 'who runs it', async () => seen())

test.each([0, 1])('with %i other threads', async threads => {
  const system = await user.run('the program', async () => await createSystem({ threads }))
  const names = ['ann', 'bob', 'cid']
  const as = <T>(run: (name: string) => Promise<T>): Promise<T[]> =>
    Promise.all(names.map(name => user.run(name, async () => await run(name))))
  const program = names.map(() => 'the program')

  const refs = await as(async () => await system.spawn(witness, undefined, { on }))
  const [ref] = refs
  expect(await as(() => ref!.ask.place())).toEqual(program)
  expect(await as(() => ref!.ask.later())).toEqual(program)
  expect(await as(() => system.go(body(), { on }).done)).toEqual(program)
  // whoever asks stays who he is
  const askers = await as(async () => {
    await ref!.ask.place()
    return seen()
  })
  expect(askers).toEqual(names)

  await as(() => ref!.ask.begin())
  let all: string[] = []
  while (all.length < 7) all = await ref!.ask.all()
  expect(new Set(all)).toEqual(new Set(['started: the program', 'timer: the program', 'pipe: the program']))

  const listened = new Promise<string>(done => system.on('deadLetter', () => done(seen())))
  await ref!.stop()
  user.run('ann', () => ref!.tell.place())
  expect(await listened).toBe('the program')
  await system.close()
})

// available() with much data and long histories: catching up over a link that takes little at a time, and the size of
// tokens after many restarts.
import { behavior } from '@troupe/actors'
import { simulateNodes } from '@troupe/actors/testing'
import { available, Behind, ownersOf, session } from '@troupe/ring'
import { mergeable, register, set } from '@troupe/ring/mergeable'
import { expect, test } from 'vitest'
import { post } from './fixtures/posts.ts'
import { withCopies } from './fixtures/three-copies.ts'

const page = behavior(import.meta, {
  name: 'page',
  state: () => mergeable({ body: register(''), lines: set<string>() }),
  handlers: {
    put: (ctx, size: number) => void (ctx.state.body.value = 'x'.repeat(size)),
    append(ctx, count: number): void {
      const { lines } = ctx.state
      for (let n = 0; n < count; n++) lines.add(`${lines.size}`.padEnd(1_000))
    },
    size: ctx => ctx.state.body.value.length + ctx.state.lines.size,
  },
  options: { size: { readonly: true } },
})

test('a new node catches up with a shard that is many times what its link takes at a time', async () => {
  await withCopies(page, { latency: 40 }, async ({ cluster, groups: [here], open, sleep, isolate }) => {
    for (const name of ['b', 'c']) await cluster.leave(name)
    for (let key = 0; key < 200; key++) await here.at(`page ${key}`).ask.put(120_000)
    for (let times = 0; times < 20; times++) await here.at('book').ask.append(100)
    await cluster.join('d')
    const late = await open('d')
    const behind = async () => (await ownersOf(here).inspect()).find(({ node }) => node === 'd')?.behind
    const heal = isolate('d') // in the middle of it
    await sleep(2_000)
    heal()
    // the group goes on meanwhile
    for (let n = 1; n <= 100 && (await behind()) !== 0; n++) {
      await here.at('busy').ask.put(n)
      await sleep(200)
    }
    expect(await behind()).toBe(0)
    expect([await late.at('page 199').ask.size(), await late.at('book').ask.size()]).toEqual([120_000, 2_000])
  })
})

test('a token stays short over restarts, and still keeps a session from seeing less', async () => {
  const names = ['b', 'c'].map(name => `${name}.posts.production.svc.cluster.local`)
  await simulateNodes(
    1,
    async cluster => {
      const open = (name: string) => cluster.system(name).spawn(available(post, { durable: false }))
      const time = cluster.system('a')
      for (const name of names) await cluster.join(name)
      const refs = await Promise.all(names.map(open))
      let seen = ''
      for (let restart = 0; restart < 30; restart++) {
        const at = restart % 2
        await cluster.leave(names[at]!)
        await cluster.join(names[at]!)
        refs[at] = await open(names[at]!)
        const own = session(refs[at], seen)
        expect(await own.ask.view()).toBe(restart + 1)
        seen = own.seen
        expect(seen.length).toBeLessThan(1_000)
      }
      for (const from of cluster.names) for (const to of cluster.names) if (from !== to) cluster.cut(from, to)
      await time.sleep(1_500)
      for (const ref of refs) expect((await session(ref, seen).ask.read()).views).toBe(30)
      const own = session(refs[0]!, seen)
      await own.ask.view()
      await expect(session(refs[1]!, own.seen).ask.read()).rejects.toSatisfy(Behind.is)
    },
    { nodes: 1, threads: 1, steps: 20_000_000, latency: 4 },
  )
})

test('a long token of an earlier release counts, and one past the limit is refused', async () => {
  await withCopies(post, {}, async ({ groups }) => {
    const token = (names: number): string =>
      btoa(JSON.stringify([0, ...Array.from({ length: names }, (_, n) => [`gone.${n}`, [1, 1]])]))
    const read = (seen: string) => session(groups[0].at('k'), seen).ask.read()
    await expect(read(token(1_000))).rejects.toThrow('on no disk any more')
    await expect(read(`${token(0)},${token(300)}`)).rejects.toThrow('on no disk any more')
    await expect(read(token(20_000))).rejects.toThrow('more than a token can hold')
  })
})

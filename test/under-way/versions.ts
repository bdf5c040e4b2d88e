// Behaviors for upgrades.simulation.slow.test.ts. The query gives them a version, and names of their own.
import { behavior, goroutine } from '@troupe/actors'
import { counter, mergeable } from '@troupe/ring/mergeable'

const query = new URL(import.meta.url).searchParams
const version = Number(query.get('version'))
const copy = query.get('copy')!

const nap = goroutine(import.meta, `nap ${copy} ${version}`, (ctx, ms: number) => ctx.sleep(ms))

export const napper = behavior(import.meta, {
  name: `napper ${copy}`,
  version,
  state: () => ({ naps: 0 }),
  upgrade: (_from, old: { naps: number }) => old,
  started(ctx) {
    const task = ctx.go(nap(1e9))
    ctx.signal.addEventListener('abort', () => void task.stop())
  },
  handlers: {
    nap: (ctx, ms: number) => ctx.pipe(ctx.go(nap(ms)).done, 'woke'),
    woke: ctx => ++ctx.state.naps,
    version: () => version,
  },
})

export const merging = behavior(import.meta, {
  name: `merging ${copy}`,
  version,
  state: () => mergeable({ [`calls ${version}`]: counter() }),
  handlers: {
    nap: (ctx, ms: number) => ctx.pipe(ctx.go(nap(ms)).done, 'version'),
    version(ctx) {
      ctx.state[`calls ${version}`]!.add(1)
      return version
    },
  },
})

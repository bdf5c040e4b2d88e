// Behaviors for tests of upgrades. The query gives them a version, and names of their own.
import { behavior, goroutine, type Receiver, type Sender } from '@troupe/actors'
import { counter, mergeable } from '@troupe/ring/mergeable'

const query = new URL(import.meta.url).searchParams
const version = Number(query.get('version'))
const copy = query.get('copy')!

const nap = goroutine(import.meta, `nap ${copy} ${version}`, (ctx, ms: number) => ctx.sleep(ms))
const idle = goroutine(import.meta, `idle ${copy}`, ctx => ctx.sleep(1e9, { signal: ctx.signal }))

export const napper = behavior(import.meta, {
  name: `napper ${copy}`,
  version,
  state: () => ({ naps: 0 }),
  upgrade: (_from, old: { naps: number }) => old,
  started: ctx => void ctx.go(idle(), { localName: 'idle', kind: 'service' }),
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

interface Jobs {
  readonly jobs: Receiver<number>
  /** Gets each job with the version that has done it. */
  readonly finished: Sender<number[]>
}
const work = goroutine(import.meta, `work ${copy}`, async (ctx, { jobs, finished }: Jobs) => {
  for (;;) {
    const job = await jobs.receive({ signal: ctx.signal })
    await ctx.sleep(200)
    await finished.send([job.value!, version])
  }
})
export const jobWorker = behavior(import.meta, {
  name: `job worker ${copy}`,
  version,
  state: (channels: Jobs) => channels,
  upgrade: (_from, old: Jobs) => old,
  started: ctx => void ctx.go(work(ctx.state), { localName: 'work', kind: 'service' }),
  handlers: {},
})
/** Its hook waits for the service's task. From version 7 on, only Troupe starts the service again. */
export const waitingWorker = behavior(import.meta, {
  name: `waiting worker ${copy}`,
  version,
  state: (channels: Jobs) => channels,
  upgrade: (_from, old: Jobs) => old,
  started(ctx) {
    if (version < 7)
      void ctx.go(work(ctx.state), { localName: 'work', kind: 'service' }).done.then(
        () => {},
        () => {},
      )
  },
  handlers: {},
})

const team = goroutine(import.meta, `team ${copy}`, (ctx, jobs: Jobs) => ctx.goAll([work(jobs), work(jobs)]))
/** Its workers are a group that has not been given the signal. */
export const teamOwner = behavior(import.meta, {
  name: `team owner ${copy}`,
  version,
  state: (jobs: Jobs) => jobs,
  upgrade: (_from, old: Jobs) => old,
  started: ctx => void ctx.go(team(ctx.state), { localName: 'team', kind: 'service' }),
  handlers: {},
})

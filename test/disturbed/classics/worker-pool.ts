// A pool of workers that select on their jobs and on `quit`. An actor owns the channels, and begins the workers.
import { behavior, type Channel, goroutine, type Receiver, select, type Sender, type System } from '@troupe/actors'

const worker = goroutine(
  import.meta,
  'worker',
  async (ctx, id: number, jobs: Receiver<number>, quit: Receiver<never>, results: Sender<number | string>) => {
    for (;;) {
      const got = await select({ job: jobs.receiving(), quit: quit.receiving() })
      if (got.case === 'quit' || got.done) return await results.send(`worker ${id} has quit`)
      await ctx.sleep(10)
      await results.send(got.value * 2)
    }
  },
)

const crew = behavior(import.meta, {
  name: 'crew',
  state: (results: Sender<number | string>) => ({
    results,
    jobs: null as Channel<number> | null,
    quit: null as Channel<never> | null,
  }),
  started(ctx) {
    const { state } = ctx
    const jobs = (state.jobs ??= ctx.channel<number>({ capacity: 2 }))
    const quit = (state.quit ??= ctx.channel<never>())
    for (const id of [1, 2, 3])
      ctx.go(worker(id, jobs, quit, state.results), { localName: `worker ${id}`, kind: 'job' })
  },
  handlers: {
    submit: (ctx, job: number) => ctx.state.jobs!.send(job),
    quit: ctx => ctx.state.quit!.close(),
  },
})

export async function workerPool(system: System): Promise<{ results: unknown[]; farewells: unknown[] }> {
  const results = system.channel<number | string>({ capacity: 16 })
  const take = async (count: number): Promise<unknown[]> => {
    const taken = []
    while (taken.length < count) taken.push((await results.receive()).value)
    return taken.toSorted((a, b) => String(a).localeCompare(String(b), 'en', { numeric: true }))
  }
  const pool = await system.spawn(crew, results.sender)
  for (let job = 1; job <= 9; job++) await pool.ask.submit(job)
  const doubled = await take(9)
  await pool.ask.quit()
  return { results: doubled, farewells: await take(3) }
}

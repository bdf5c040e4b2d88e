// The service that runs a generated pipeline, and the actors that call an archive. As in ../performer.ts, `?version=N`
// gives them other names and that version.
import {
  behavior,
  type Channel,
  type GoContext,
  goroutine,
  type Later,
  type Receiver,
  type Ref,
  select,
  type Sender,
} from '@troupe/actors'
import { workflow } from '@troupe/actors/persistent'
import { placeOf } from '../interpreter.ts'
import type { Stage } from './generate.ts'
import { Record } from './record.ts'

const query = new URL(import.meta.url).searchParams
const version = Number(query.get('version') ?? 1)
const suffix = query.has('version') ? ' with versions' : ''
const BATCH_SIZE = 3
const PART_COUNT = 3

type Archive = Ref<{ write(line: string): void; note(line: string): void }>
export interface Write {
  readonly line: string
  readonly reply?: Later<void>
}

async function counted(work: () => Promise<void>): Promise<void> {
  const record = Record.current
  record.running++
  await work().finally(() => record.running--)
}

const partsOfJob = goroutine(import.meta, `parts${suffix}`, async (ctx, how: Stage['parts'], out: Sender<number>) => {
  for (let part = 0; part < PART_COUNT && !ctx.signal.aborted; part++) {
    await ctx.sleep(30, { signal: how === 'throws at its signal' ? ctx.signal : undefined })
    await out.send(part)
  }
})

async function runStage(ctx: GoContext, index: number, jobs: AsyncIterable<number>, to: Sender<number> | Archive) {
  const { pipeline, taken, completed } = Record.current
  const { kind, isShielded, ms, parts } = pipeline.stages[index]!
  const held: number[] = []
  const passOn = async (): Promise<void> => {
    await ctx.sleep(ms)
    if (parts && (await Array.fromAsync(ctx.produce(partsOfJob, parts))).length < PART_COUNT)
      Record.current.violate('a job completes without all its parts', held)
    for (const job of held.splice(0)) {
      if (index < pipeline.stages.length - 1) await (to as Sender<number>).send(job)
      else {
        if (pipeline.callers.includes('jobs')) await (to as Archive).ask.write(`job ${job}`)
        completed.push(job)
      }
    }
  }
  const work = (): Promise<void> => (isShielded ? ctx.shield(passOn) : passOn())
  try {
    for await (const job of jobs) {
      if (index === 0) taken.push(job)
      if (held.push(job) === (kind === 'batch' ? BATCH_SIZE : 1)) await work()
    }
  } finally {
    if (kind === 'batch' && held.length > 0) await work()
  }
}
const valuesOf = (ctx: GoContext, from: Receiver<number>, { usesSignal, prefetch }: Stage): AsyncIterable<number> =>
  from.values({ prefetch, signal: usesSignal ? ctx.signal : undefined })

const stage = goroutine(
  import.meta,
  `stage${suffix}`,
  (ctx, index: number, from: Receiver<number>, to: Sender<number> | Archive) =>
    counted(async () => {
      const { stages, form, closes, isNested } = Record.current.pipeline
      try {
        const input = isNested && index > 0 ? startStage(ctx, index - 1, from) : from
        await runStage(ctx, index, valuesOf(ctx, input, stages[index]!), to)
      } finally {
        if (form === 'goAll' && closes && index < stages.length - 1) (to as Sender<number>).close()
      }
    }),
)
function startStage(ctx: GoContext, index: number, from: Receiver<number>): Receiver<number> {
  const one = Record.current.pipeline.stages[index]!
  return ctx.produce<number>(out => stage(index, from, out), { capacity: one.capacity, on: one.on && placeOf(one.on) })
}
const ticker = goroutine(import.meta, `ticker${suffix}`, (ctx, ticks: Sender<number>) =>
  counted(async () => {
    const signal = Record.current.pipeline.ticker === 'uses its signal' ? ctx.signal : undefined
    for (let lateTicks = 0; ; lateTicks += Number(Record.current.signal!.aborted)) {
      if (lateTicks === 3) Record.current.violate('a ticker delays the end of its service', lateTicks)
      await ctx.sleep(200, { signal }).then(() => ticks.send(-1))
    }
  }),
)
async function* withTicks(ctx: GoContext, from: Receiver<number>): AsyncIterable<number> {
  const ticks = ctx.produce(ticker)
  for (;;) {
    const got = await select({ job: from.receiving(), tick: ticks.receiving() }, { signal: ctx.signal })
    if (got.done) return
    if (got.case === 'job') yield got.value
  }
}

const consume = goroutine(import.meta, `consume${suffix}`, async (ctx, jobs: Receiver<number>, archive: Archive) => {
  const record = Record.current
  const { stages, form, isNested, ticker: ticks } = record.pipeline
  if (record.running > 0) record.violate('a stage outlasts its run', record.running)
  record.startedAt = ctx.now()
  record.signal = ctx.signal
  const last = stages.length - 1
  if (form === 'goAll') {
    const channels = stages.slice(0, last).map(({ capacity }) => ctx.channel<number>({ capacity }))
    const members = stages.map((_, index) => stage(index, channels[index - 1] ?? jobs, channels[index] ?? archive))
    const on = stages.flatMap(one => (one.on ? [placeOf(one.on)] : []))
    return void (await ctx.goAll(members, on.length > 0 ? { on } : {}))
  }
  let from = jobs
  for (let index = isNested ? last - 1 : 0; index < last; index++) from = startStage(ctx, index, from)
  await runStage(ctx, last, ticks ? withTicks(ctx, from) : valuesOf(ctx, from, stages[last]!), archive)
})

export const consumer = behavior(import.meta, {
  name: `consumer${suffix}`,
  version,
  state: (init: [jobs: Receiver<number>, archive: Archive]) => init,
  upgrade: (_from, old) => old as [Receiver<number>, Archive],
  started: ctx => void ctx.go(consume(...ctx.state), { localName: 'consume', kind: 'service' }),
  handlers: { ping() {} },
})

const writeAll = goroutine(import.meta, `writeAll${suffix}`, async (ctx, writes: Receiver<Write>) => {
  for await (const { line, reply } of writes.values({ signal: ctx.signal })) {
    await ctx.shield(() => ctx.sleep(20))
    Record.current.written.push(line)
    reply?.resolve()
  }
})
export const archive = behavior(import.meta, {
  name: `archive${suffix}`,
  state: (writes: Channel<Write>) => ({ writes }),
  started: ctx => void ctx.go(writeAll(ctx.state.writes), { localName: 'write', kind: 'service' }),
  handlers: {
    async write(ctx, line: string) {
      const reply = ctx.later<void>()
      await ctx.state.writes.send({ line, reply })
      return reply
    },
    note: (ctx, line: string) => ctx.state.writes.send({ line }),
  },
})

export const READINGS = ['reading 1', 'reading 2', 'reading 3']
export const meter = behavior(import.meta, {
  name: `meter${suffix}`,
  state: (init: { archive: Archive; writes: Sender<Write> }) => init,
  handlers: {},
  async stopping({ state }, why) {
    const { callers } = Record.current.pipeline
    for (const line of why === 'moved' ? [] : READINGS) {
      if (callers.includes('hook that asks')) await state.archive.ask.write(line)
      else if (callers.includes('hook that tells')) state.archive.tell.note(line)
      else await state.writes.send({ line })
    }
  },
})

export const report = workflow(import.meta, {
  name: `report${suffix}`,
  run: ctx =>
    ctx.step('write', async step => {
      const target = await step.lookup(archive, 'archive')
      Record.current.stepRuns++
      await Record.current.sleep(1_000)
      await target!.ask.write('step')
    }),
})

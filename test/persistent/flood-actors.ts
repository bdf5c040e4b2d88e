// The behaviors of flood-process.ts. Each visit adds to a counter that all threads share, and marks its thread.
import { getEnvironmentData, threadId } from 'node:worker_threads'
import { type Behavior, behavior, type Context, event, takes } from '@troupe/actors'
import { remind, workflow } from '@troupe/actors/persistent'
import { counter, mergeable } from '@troupe/ring/mergeable'
import { z } from 'zod'

export const visited = event<number>('visited')

function countVisit(): void {
  const visits = getEnvironmentData('visits') as Int32Array
  Atomics.add(visits, 0, 1)
  visits[1 + threadId] = 1
}

interface Page {
  visits: number
  text: string
}
type Ctx = Context<Page, 'visit'>
function visit(ctx: Context<Page>, kb: number): number {
  ctx.state.text = Buffer.alloc(kb * 1_000, 'x').toString()
  countVisit()
  return ++ctx.state.visits
}
const handlers = {
  visit,
  post: takes(z.int(), visit),
  announce: (ctx: Ctx, kb: number): void => visited.emit(ctx, visit(ctx, kb)),
  visitAt: (ctx: Ctx, at: number, kb: number): void => remind(ctx, 'visit', { at: new Date(at) }, kb),
  tellAll(ctx: Ctx, keys: string[], kb: number): void {
    for (const key of keys) ctx.group(page).at(key).tell.visit(kb)
  },
  async askNext(ctx: Ctx, kb: number): Promise<void> {
    await ctx.group(page).at(`after ${ctx.key}`).ask.visit(kb)
  },
  visits: (ctx: Ctx): number => ctx.state.visits,
}
const definition = {
  name: 'page',
  state: (): Page => ({ visits: 0, text: '' }),
  handlers,
  options: { visits: { readonly: true } },
}
export const page: Behavior<[], Page, typeof handlers> = behavior(import.meta, {
  ...definition,
  ...(process.env['FLOOD_INDEX'] !== undefined && { index: ({ visits }: Page) => ({ visits }) }),
})

export const mergingPage = behavior(import.meta, {
  name: 'merging page',
  state: () => mergeable({ visits: counter() }),
  handlers: { visit: (ctx, _kb: number) => (countVisit(), ctx.state.visits.add(1)) },
})

export const trip = workflow(import.meta, {
  name: 'trip',
  async run(ctx, kb: number) {
    await ctx.step('pack', () => 'x'.repeat(kb * 1_000))
    await ctx.sleep(1_000)
    await ctx.step('visit', countVisit)
  },
})

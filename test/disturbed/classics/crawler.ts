// The crawler of Go's tour. A semaphore allows two fetches at a time: a buffered channel, or one of `@troupe/lock`.
import { behavior, type Channel, goroutine, type Later, type Ref, type System } from '@troupe/actors'
import { lockServer, semaphore } from '@troupe/lock'

const MAX_FETCHES = 2
const LINKS: Record<string, string[]> = {
  '/': ['/pkg', '/cmd', '/doc'],
  '/pkg': ['/', '/cmd', '/pkg/fmt', '/pkg/os'],
  '/doc': ['/pkg', '/doc/faq'],
  '/pkg/fmt': ['/', '/pkg'],
  '/pkg/os': ['/', '/pkg'],
}

const site = behavior(import.meta, {
  name: 'site',
  state: () => ({ fetched: [] as string[], open: 0, isOverloaded: false }),
  handlers: {
    fetch(ctx, url: string) {
      ctx.state.fetched.push(url)
      if (++ctx.state.open > MAX_FETCHES) ctx.state.isOverloaded = true
      const reply = ctx.later<string[]>()
      ctx.after(20, 'respond', url, reply)
      return reply
    },
    respond(ctx, url: string, reply: Later<string[]>) {
      ctx.state.open--
      reply.resolve(LINKS[url] ?? [])
    },
    report: ({ state }) => ({ fetched: state.fetched.toSorted(), isOverloaded: state.isOverloaded }),
  },
})
type Site = Ref<typeof site>
type Locks = Ref<typeof lockServer>
interface Frontier {
  found(urls: string[]): void
}

const visit = goroutine(
  import.meta,
  'visit',
  async (_ctx, url: string, web: Site, slots: Channel<null>, frontier: Ref<Frontier>) => {
    await slots.send(null)
    const links = await web.ask.fetch(url)
    await slots.receive()
    frontier.tell.found(links)
  },
)

const crawler = behavior(import.meta, {
  name: 'crawler',
  state: (init: { web: Site; locks?: Locks }) => ({
    ...init,
    slots: null as Channel<null> | null,
    seen: new Set<string>(),
    pending: 1,
    done: null as Later<void> | null,
  }),
  handlers: {
    crawl(ctx, url: string) {
      ctx.state.slots = ctx.channel<null>({ capacity: MAX_FETCHES })
      ctx.self.tell.found([url])
      return (ctx.state.done = ctx.later<void>())
    },
    found(ctx, urls: string[]) {
      const { state } = ctx
      const { web, locks, slots, seen } = state
      for (const url of urls.filter(one => !seen.has(one))) {
        seen.add(url)
        state.pending++
        if (locks === undefined) ctx.go(visit(url, web, slots!, ctx.self as Ref<Frontier>))
        else
          ctx.pipe(
            semaphore(locks, 'fetches', MAX_FETCHES).using(() => web.ask.fetch(url)),
            'found',
          )
      }
      if (--state.pending === 0) state.done!.resolve()
    },
  },
})

async function crawl(system: System, locks?: Locks): Promise<{ fetched: string[]; isOverloaded: boolean }> {
  const web = await system.spawn(site)
  const spider = await system.spawn(crawler, { web, ...(locks && { locks }) })
  await spider.with({ deadline: 60_000 }).ask.crawl('/')
  return await web.ask.report()
}

export const crawlerWithChannel = (system: System) => crawl(system)
export const crawlerWithLock = async (system: System) => await crawl(system, await system.spawn(lockServer))

// A page with a real client: its login, and all that its feeds have received.
import { type CallError, client } from '@troupe/actors/client'
import type { Gateway } from '@troupe/actors/http'
import type { doorsTo, Secret } from './room.ts'
import type { Web } from './web.ts'

/** How long a cookie is valid. A page renews it twice in that time. */
export const COOKIE_MS = 6_000

export const READS = ['secret', 'level', 'greeting'] as const
export type Read = (typeof READS)[number]

export interface FeedLog {
  state: string
  /** When the feed was first open. */
  openedAt: number
  /** The status of the latest error that `problem` has received. */
  problem?: number | undefined
  readonly received: { readonly at: number; readonly data: unknown }[]
}

export class Page {
  readonly name: string
  readonly feeds = new Map<Read | 'said', FeedLog>()
  readonly missedAt: number[] = []
  /** From when on the gateways no longer accept the page's login. */
  loginEndsAt = Infinity
  readonly #web: Web
  readonly #remotes: ReturnType<typeof client<Gateway<ReturnType<typeof doorsTo>>>>

  constructor(web: Web, name: string, transport: 'WebSocket' | 'event stream') {
    this.#web = web
    this.name = name
    const renew = (): unknown => this.loginEndsAt < Infinity || web.cookies.set(name, `${name} ${web.now + COOKIE_MS}`)
    renew()
    setInterval(renew, COOKIE_MS / 2)
    this.#remotes = client<Gateway<ReturnType<typeof doorsTo>>>(
      `http://${name}`,
      transport === 'WebSocket' ? {} : { fetch: web.fetch },
    )
  }

  follow(what: Read | 'said'): void {
    if (this.feeds.has(what)) return
    const web = this.#web
    const log: FeedLog = { state: 'connecting', openedAt: Infinity, received: [] }
    this.feeds.set(what, log)
    const receive = (data: unknown): void => void log.received.push({ at: web.now, data })
    const options = {
      state(state: string): void {
        log.state = state
        if (state === 'open') log.openedAt = Math.min(log.openedAt, web.now)
      },
      problem: (error: Error): void => void (log.problem = (error as CallError).status),
    }
    const { members, open } = this.#remotes
    if (what === 'said') members.with(options).on('said', receive, { missed: () => this.missedAt.push(web.now) })
    else if (what === 'secret') members.with(options).live(what, receive)
    else open.with(options).live(what, receive)
  }
  /** Resolves with the answer to a fresh ask, or with the status of its failure. */
  ask(read: Read): Promise<{ readonly data?: unknown; readonly status?: number | undefined }> {
    const { members, open } = this.#remotes
    const asked: Promise<unknown> = read === 'secret' ? members.ask.secret() : open.ask[read]()
    return asked.then(
      data => ({ data }),
      ({ status }: CallError) => ({ status }),
    )
  }
  secrets(feed: 'said' | 'secret'): { readonly at: number; readonly data: Secret }[] {
    return (this.feeds.get(feed)?.received ?? []) as never
  }
}

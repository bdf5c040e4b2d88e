// One seed of the search over slow links: real clients use a real gateway, behind a login, through slow-link.ts.
//
// The seed chooses the link, the transport and the sizes. Timing is real, so a seed repeats its conditions, and not each
// step. Feeds are renewed all the time. Each outcome must be that of an undisturbed run, or after a cut a truthful error.
// Only public names are used, so the search also runs on a release.
import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
import { isDeepStrictEqual } from 'node:util'
import { createSystem, type Ref, type System } from '@troupe/actors'
import { type CallError, client } from '@troupe/actors/client'
import { anyone, door, gateway } from '@troupe/actors/http'
import { persistent } from '@troupe/actors/persistent'
import { sharded } from '@troupe/ring'
import { desk, room, said, textOf, user, vault } from './network-actors.ts'
import { type Conditions, slowLink } from './slow-link.ts'

const TRANSPORTS = ['calls by WebSocket', 'feeds by WebSocket', 'event stream'] as const
/** How long a run waits for what must come in the end. */
const SETTLE_TIMEOUT_MS = 30_000
const LINES = 60
const TICKS = 40

/** Returns numbers from 0 to 1 (mulberry32). */
function randomOf(seed: number): () => number {
  return () => {
    let bits = Math.imul((seed = (seed + 0x6d2b79f5) | 0) ^ (seed >>> 15), 1 | seed)
    bits = (bits + Math.imul(bits ^ (bits >>> 7), 61 | bits)) ^ bits
    return ((bits ^ (bits >>> 14)) >>> 0) / 2 ** 32
  }
}

/** Twelve seeds in a row cross all transports with cuts and with persistence. */
function planOf(seed: number) {
  const random = randomOf(seed)
  const pick = <T>(...all: T[]): T => all[Math.floor(random() * all.length)]!
  return {
    random,
    transport: TRANSPORTS[seed % 3]!,
    hasCuts: seed % 2 === 1,
    isPersistent: seed % 4 >= 2,
    threads: pick(0, 0, 1),
    delayMs: pick(5, 40, 120),
    bytesPerSecond: pick(100_000, 200_000, 400_000),
    movesPerLine: pick(30, 150),
    /** How long the largest upload and reply take. The longer time exceeds a call's default deadline. */
    transferSeconds: pick(0.5, 6.5),
  }
}
type Plan = ReturnType<typeof planOf>

async function openWorld(system: System, plan: Plan) {
  const lobby = await system.spawn(room, plan.bytesPerSecond / 4)
  const desks = await system.spawn(sharded(plan.isPersistent ? persistent(desk) : desk))
  const safe: Ref<typeof vault> = await system.spawn(vault)
  const diary: Ref<typeof vault> = await system.spawn(vault)
  const revoked = new Set<string>()
  /** The requests for the vault that have been identified, as caller and handler. */
  const identified: string[] = []
  const doors = {
    room: door(lobby, { reads: ['board', 'find'], events: { said }, allow: anyone }),
    desk: door(desks, { calls: ['ticket', 'echo', 'put', 'add'], allow: user, allKeys: true }),
    vault: door(safe, { reads: ['secret'], calls: ['write', 'values'], allow: user }),
    diary: door(diary, { calls: ['note', 'ticks'], allow: user }),
  }
  const identify = ({ url, headers }: Request) => {
    const session = headers.get('authorization')
    const name = session?.split('/', 1)[0] // 'hal/phone' is one of hal's sessions
    if (url.includes('/vault/')) identified.push(`${name} ${url.split('/').at(-1)}`)
    return name === undefined || revoked.has(session!) ? undefined : user(name)
  }
  const api = gateway(system, doors, { identify, feedLifetime: 2_000 })
  const open = createServer(api.node).on('upgrade', api.upgrade)
  const locked = createServer((_, response) => response.writeHead(401).end()).on('upgrade', api.upgrade)
  const servers = [open, locked].map(server => server.listen(0, '127.0.0.1'))
  await Promise.all(servers.map(server => once(server, 'listening')))
  const [port, lockedPort] = servers.map(server => (server.address() as AddressInfo).port) as [number, number]
  const close = (): void => servers.forEach(server => server.close().closeAllConnections())
  return { system, lobby, desks, safe, diary, revoked, identified, api, port, lockedPort, close }
}
type World = Awaited<ReturnType<typeof openWorld>>

/** Runs one seed, and returns its faults. Each begins with the name of the activity that has found it. */
export async function searchNetwork(seed: number, dataDir: string): Promise<string[]> {
  const plan = planOf(seed)
  const system = await createSystem({ threads: plan.threads, dataDir })
  const faults: string[] = []
  system.on('fault', ({ error }) => faults.push(`actor: ${String(error)}`))
  system.on('log', ({ text }) => text.endsWith('its session has ended') || faults.push(`log: ${text}`))
  const world = await openWorld(system, plan)
  const activities = Object.entries({
    events,
    answers,
    calls,
    uploads,
    streams,
    dismissals,
    sessions,
    queries,
    strangers,
  })
  await Promise.all(
    activities.map(async ([name, activity], index) => {
      const port = activity === strangers ? world.lockedPort : world.port
      const run = await startRun(world, plan, port, randomOf(seed * 100 + index), text =>
        faults.push(`${name}: ${text}`),
      )
      await activity(run).catch((error: Error) => run.fail(`has thrown ${error.message}`))
      run.close()
    }),
  )
  world.close()
  await system.close()
  return faults
}

/** Sets up the run of one activity, on a slow link of its own. */
async function startRun(world: World, plan: Plan, port: number, random: () => number, fail: (text: string) => void) {
  const { delayMs, bytesPerSecond, hasCuts, transport } = plan
  // cuts fall on all scales, from within a request's head to within a large body
  const nextCut = (): number => (hasCuts && random() < 0.6 ? 100 * (bytesPerSecond / 50) ** random() : Infinity)
  const conditions: Conditions = { delayMs, bytesPerSecond, nextCut }
  const link = await slowLink(port, conditions)
  const closed = new AbortController()
  const options = {
    calls: transport === 'calls by WebSocket' ? ('websocket' as const) : ('http' as const),
    ...(transport === 'event stream' && { fetch }),
    problem: () => {},
  }
  return {
    ...world,
    ...plan,
    random,
    link,
    fail,
    signal: closed.signal,
    pageOf: (name?: string) =>
      client<World['api']>(link.url, {
        ...options,
        headers: () => (name === undefined ? {} : { authorization: name }),
      }),
    stopCutting: (): void => void (conditions.nextCut = () => Infinity),
    /** Waits for a condition, and reports it as a fault if it never holds. */
    async until(what: string, holds: () => boolean): Promise<void> {
      for (const end = performance.now() + SETTLE_TIMEOUT_MS; !holds(); await sleep(10))
        if (performance.now() > end) return fail(`has waited in vain for ${what}`)
    },
    close(): void {
      closed.abort()
      link.close()
    },
  }
}
type Run = Awaited<ReturnType<typeof startRun>>

type Outcome = { readonly value: unknown; readonly error?: undefined } | { readonly error: CallError }
const outcomeOf = (reply: Promise<unknown>): Promise<Outcome> =>
  reply.then(
    value => ({ value }),
    (error: CallError) => ({ error }),
  )

/** Compares the outcome of the call `id` with the expected reply, and with how often its handler has run. */
async function judge(run: Run, id: string, outcome: Outcome, expected: unknown): Promise<void> {
  const times = (await run.desks.at(id).ask.ran()).length
  const { error } = outcome
  if (error === undefined && !isDeepStrictEqual(outcome.value, expected)) run.fail(`${id} has got a wrong reply`)
  if (error !== undefined && run.link.cuts === 0) run.fail(`${id} has failed with ${error.code}, without a cut`)
  const allowed = error === undefined ? [1] : error.ran === 'no' ? [0] : [0, 1]
  if (!allowed.includes(times))
    run.fail(`${id} has run ${times} times, and its caller has got ${error?.code ?? 'no error'}`)
}
/** Opens a feed, so that calls can use its WebSocket. */
function follow({ signal }: Run, page: ReturnType<Run['pageOf']>): Promise<unknown> {
  return new Promise(resolve =>
    page.room.with({ signal, state: state => state === 'open' && resolve(state) }).on('said', () => {}),
  )
}

// ── the activities ────────────────────────────────────────────────────────────────────────────────────────────────

async function events(run: Run): Promise<void> {
  const readers = ['ann', undefined].map(name => {
    const reader = { name, lines: [] as number[], isOpen: false, missed: 0 }
    const lobby = run
      .pageOf(name)
      .room.with({ signal: run.signal, state: state => (reader.isOpen ||= state === 'open') })
    lobby.on('said', line => reader.lines.push(line), { missed: () => reader.missed++ })
    return reader
  })
  await run.until('the feeds', () => readers.every(reader => reader.isOpen))
  for (let line = 0; line < LINES; line++, await sleep(50)) {
    run.lobby.tell.say(line, run.movesPerLine)
    if (run.random() < 0.03) void run.api.dismiss(user, name => name === 'ann') // her session stays valid
  }
  run.stopCutting()
  await run.until('the last line', () => readers.every(({ lines, missed }) => lines.at(-1) === LINES - 1 || missed > 0))
  for (const { name = 'a guest', lines, missed } of readers)
    if (missed > 0 || !isDeepStrictEqual(lines, [...Array(LINES).keys()]))
      run.fail(`${name} has got ${lines.length} of ${LINES} lines, and missed was called ${missed} times`)
}

/** Follows a live answer, which changes five times as fast as the link can carry it. */
async function answers(run: Run): Promise<void> {
  const page = run.pageOf('bob')
  const versions: number[] = []
  page.room.with({ signal: run.signal }).live('board', ({ version, cells }) => {
    if (cells !== textOf(run.bytesPerSecond / 4)) run.fail(`the answer ${version} is damaged`)
    if (version < (versions.at(-1) ?? 0)) run.fail(`the answer ${version} has come after a newer one`)
    versions.push(version)
  })
  await run.until('the first answer', () => versions.length > 0)
  let last = 0
  for (; last < LINES; await sleep(50)) last = await run.lobby.ask.tick()
  run.stopCutting()
  const before = versions.length
  await judge(run, 'behind answers', await outcomeOf(page.desk.at('behind answers').ask.echo('', 'hi')), 'hi')
  await run.until('the last answer', () => versions.at(-1) === last)
  // an event stream gives no receipts, so it delivers all that the link has buffered; cuts can force one
  const stale = versions.length - before
  if (run.transport !== 'event stream' && !run.hasCuts && stale > 12)
    run.fail(`${stale} old answers have come before the last`)
}

async function calls(run: Run): Promise<void> {
  const page = run.pageOf('cid')
  const ticket = (): Promise<Outcome> =>
    outcomeOf(page.desk.at('ticket').with({ idempotencyKey: 'one' }).ask.ticket('pdf'))
  const pdf = new TextEncoder().encode('pdf')
  await judge(run, 'ticket', await ticket(), pdf)
  await follow(run, page)
  await judge(run, 'ticket', await ticket(), pdf)
  const sizes = [1, 100, 5_000, 50_000, Math.min(800_000, run.bytesPerSecond * run.transferSeconds * 0.45)]
  await Promise.all(
    sizes.map(async chars => {
      const [id, text] = [`echo ${chars}`, textOf(chars)]
      await judge(run, id, await outcomeOf(page.desk.at(id).ask.echo(id, text)), text)
    }),
  )
}

async function uploads(run: Run): Promise<void> {
  const page = run.pageOf('dan')
  const file = new Blob([new Uint8Array(run.bytesPerSecond * run.transferSeconds)])
  const upload = (handler: 'put' | 'add'): Promise<Outcome> =>
    outcomeOf(page.desk.at(handler).with({ idempotencyKey: handler }).ask[handler](file, handler))
  const tell = async (handler: 'put' | 'add'): Promise<void> => {
    const id = `told ${handler}`
    let error: CallError | undefined
    const told = page.desk.at(id).with({ problem: problem => (error = problem as CallError) })
    told.tell[handler](file, id)
    await outcomeOf(told.with({ deadline: 1 }).ask.echo('', '')) // waits for the tell, and then expires unsent
    await judge(run, id, error === undefined ? { value: undefined } : { error }, undefined)
  }
  const handlers = ['put', 'add'] as const
  const [outcomes] = await Promise.all([Promise.all(handlers.map(upload)), ...handlers.map(tell)])
  run.stopCutting()
  for (const [at, handler] of handlers.entries()) {
    await judge(run, handler, outcomes[at]!, file.size)
    if (outcomes[at]!.error === undefined || !run.hasCuts) continue
    const again = await upload(handler)
    if (again.error !== undefined) run.fail(`${handler} still fails on a sound link, with ${again.error.code}`)
    await judge(run, handler, again, file.size)
  }
}

async function streams(run: Run): Promise<void> {
  const page = run.pageOf('eve')
  const values: string[] = []
  const read = async (): Promise<void> => {
    for await (const value of await page.vault.with({ deadline: SETTLE_TIMEOUT_MS }).ask.values(150)) values.push(value)
  }
  await follow(run, page)
  const { error } = await outcomeOf(read())
  if (values.some((value, at) => value !== `${at} ${textOf(2_000)}`)) run.fail('a value is wrong, or out of order')
  if (error === undefined ? values.length !== 150 : run.link.cuts === 0)
    run.fail(`the stream has ended after ${values.length} values, with ${error?.code ?? 'no error'}`)
}

/** Two users have calls in a mailbox when one of them is dismissed. */
async function dismissals(run: Run): Promise<void> {
  const pages = [run.pageOf('fay'), run.pageOf('gus')]
  await Promise.all(pages.map(page => follow(run, page)))
  run.stopCutting()
  const release = run.system.channel<never>()
  run.safe.tell.block(release.receiver)
  const [dismissed, spared] = pages.map(page => {
    const { ask } = page.vault.with({ deadline: SETTLE_TIMEOUT_MS })
    const replies = {
      write: ask.write(),
      secret: ask.secret(),
      values: ask.values(3).then(all => Array.fromAsync(all)),
    }
    return Object.entries(replies).map(async ([name, reply]) => ({ name, ...(await outcomeOf(reply)) }))
  })
  await run.until('six calls', () => new Set(run.identified.filter(call => /^(fay|gus)/.test(call))).size === 6)
  await sleep(run.random() * 100)
  run.revoked.add('fay')
  void run.api.dismiss(user, name => name === 'fay')
  release.close()
  for (const { name, error } of await Promise.all(dismissed!))
    if (error === undefined) run.fail(`${name} has answered a dismissed user`)
  for (const { name, error } of await Promise.all(spared!))
    if (error !== undefined) run.fail(`${name} has failed for another user, with ${error.code}`)
  const writers = await run.safe.ask.ran()
  if (!isDeepStrictEqual(writers, ['gus'])) run.fail(`the writes of ${writers.join(' and ')} have run`)
}

/** One user has two sessions, each with a stream and a confirmed tell, when one of them is revoked. */
async function sessions(run: Run): Promise<void> {
  const pages = [run.pageOf('hal/phone'), run.pageOf('hal/laptop')] as const
  run.stopCutting()
  await Promise.all(pages.map(page => follow(run, page)))
  const [phone, laptop] = [pages[0].diary, pages[1].diary]
  const patient = { deadline: SETTLE_TIMEOUT_MS }
  const release = run.system.channel<never>()
  await run.diary.ask.holdTicks(release.receiver)
  const streams = await Promise.all([phone, laptop].map(diary => diary.with(patient).ask.ticks(TICKS)))
  run.diary.tell.block(release.receiver)
  for (const [name, diary] of Object.entries({ phone, laptop })) {
    diary.with(patient).tell.note(name)
    await outcomeOf(diary.with({ deadline: 1 }).ask.note('unsent')) // waits for the tell, and then expires unsent
  }
  run.revoked.add('hal/phone')
  void run.api.dismiss(user, name => name === 'hal')
  release.close()
  const notes = await run.diary.ask.ran()
  if (!isDeepStrictEqual(notes, ['laptop'])) run.fail(`the tells of ${notes.join(' and ') || 'nobody'} have run`)
  const [lost, kept] = await Promise.all(streams.map(stream => outcomeOf(Array.fromAsync(stream))))
  if (lost!.error === undefined) run.fail('the stream of a revoked session has gone on')
  if (kept!.error !== undefined) run.fail(`the stream of a valid session has ended with ${kept!.error.message}`)
  else if (!isDeepStrictEqual(kept!.value, [...Array(TICKS).keys()])) run.fail('a valid session has got wrong values')
}

async function queries(run: Run): Promise<void> {
  run.stopCutting()
  const find = (query: string): Promise<Response> => fetch(`${run.link.url}/room/find?${query}`)
  const list = await (await find('name=a&tags=b&tags=c')).text()
  if (list !== '{"name":"a","tags":["b","c"]}') run.fail(`a list was read as ${list}`)
  const repeated = await find('name=a&name=b&tags=c')
  if (repeated.status !== 422) run.fail(`a repeated name was read as ${await repeated.text()}`)
}

/** Checks that nothing passes a server whose login refuses everybody. */
async function strangers(run: Run): Promise<void> {
  const states: string[] = []
  run
    .pageOf()
    .room.with({ signal: run.signal, state: state => states.push(state) })
    .live('board', () => {})
  await run.until('a verdict', () => states.includes('refused') || states.includes('open'))
  if (states.includes('open')) run.fail('a feed has opened without a login')
}

// What a dashboard costs. `node bench/inspect-cost.ts watch` compares the asks of two systems on one thread, one of
// them with a dashboard: while nobody looks, and with five pages. `… keys` times views of a million running keys.
//
// The two systems take turns every few ms, and costs are processor times, so other programs change the result little.
// The pages run in another process. Each asks what the real page asks, once a second.
import { fork } from 'node:child_process'
import { once } from 'node:events'
import { setTimeout as sleep } from 'node:timers/promises'
import { behavior, createSystem, type System } from '@troupe/actors'
import { connect, dashboard, type Inspector } from '@troupe/actors/dashboard'
import { sharded } from '@troupe/ring'

const PAIRS = 150
const IDLE_MS = 10_000
/** Sampling goes on for 5 s after the last view. */
const COOL_DOWN_MS = 5_500
const KEYS = 1_000_000
const PAGES = ['nodes', 'behaviors', 'actors', 'shards', 'locks'] as const

export const tally = behavior(import.meta, {
  name: 'tally',
  state: () => ({ count: 0 }),
  handlers: { add: ctx => ++ctx.state.count },
})

const cpuMs = ({ user, system }: NodeJS.CpuUsage): number => (user + system) / 1_000

/** Starts a system with 100 actors. The result asks each of them 100 times, and returns the processor time for that. */
async function startAsker(): Promise<{ system: System; ask: () => Promise<number> }> {
  const system = await createSystem({ threads: 0 })
  const refs = await Promise.all(Array.from({ length: 100 }, () => system.spawn(tally)))
  const ask = async (): Promise<number> => {
    const before = process.threadCpuUsage()
    for (let round = 0; round < 100; round++) for (const ref of refs) await ref.ask.add()
    return cpuMs(process.threadCpuUsage(before))
  }
  return { system, ask }
}

async function watchCost(): Promise<void> {
  const [plain, served] = [await startAsker(), await startAsker()]
  const compare = async (): Promise<number> => {
    const ratios: number[] = []
    for (let pair = 0; pair < PAIRS; pair++) {
      const [first, second, third, fourth] = [
        await served.ask(),
        await plain.ask(),
        await plain.ask(),
        await served.ask(),
      ]
      ratios.push((first + fourth) / (second + third))
    }
    return median(ratios)
  }
  const idleCost = async (): Promise<string> => {
    const [all, own] = [process.cpuUsage(), process.threadCpuUsage()]
    await sleep(IDLE_MS)
    const percent = (usage: NodeJS.CpuUsage): string => `${((100 * cpuMs(usage)) / IDLE_MS).toFixed(2)} %`
    return `${percent(process.threadCpuUsage(own))} of the actors' thread, ${percent(process.cpuUsage(all))} of a core in all`
  }
  await compare()
  const base = await compare() // two systems differ by some percent without any dashboard
  const slowdown = async (): Promise<string> => ((await compare()) / base).toFixed(3)
  const { url } = await dashboard(served.system)
  console.log(`not watched: an ask takes ${await slowdown()} times as long; without asks ${await idleCost()}`)
  const pages = fork(import.meta.filename, ['pages', url])
  await once(pages, 'message')
  await compare()
  console.log(`five pages: an ask takes ${await slowdown()} times as long; without asks ${await idleCost()}`)
  pages.kill()
  await Promise.all([plain.system.close(), served.system.close()])
}

async function showPage(inspector: Inspector, view: (typeof PAGES)[number]): Promise<never> {
  void Array.fromAsync(inspector.logs())
  for (;;) {
    await Promise.all([inspector.view('problems'), inspector.view(view), sleep(1_000)])
    process.send!('shown')
  }
}

async function viewTimes(): Promise<void> {
  await using system = await createSystem({ threads: 1 })
  const inspector = connect(await dashboard(system))
  const group = await system.spawn(sharded(tally))
  for (let from = 0; from < KEYS; from += 5_000)
    await Promise.all(Array.from({ length: 5_000 }, (_, i) => group.at(`key ${from + i}`).ask.add()))
  const views: Record<string, () => Promise<unknown>> = {
    problems: () => inspector.view('problems'),
    'fullest mailboxes': () => inspector.view('actors', { by: 'mailbox' }),
    'search for a key': () => inspector.view('actors', { search: '765432' }),
    'one key': () => inspector.view('actor', { group: 'tally', key: `key ${KEYS - 1}` }),
  }
  for (const [name, view] of Object.entries(views)) {
    await sleep(COOL_DOWN_MS) // so that no view finds the work of an earlier one
    const startedAt = performance.now()
    await view()
    console.log(`${name}: ${Math.round(performance.now() - startedAt)} ms`)
  }
  console.log(`${(await inspector.view('actors')).total} actors`)
}

const median = (all: readonly number[]): number => {
  const sorted = all.toSorted((a, b) => a - b)
  return (sorted[(all.length - 1) >> 1]! + sorted[all.length >> 1]!) / 2
}

const [, , mode, url] = process.argv
if (mode === 'pages') {
  process.once('disconnect', () => process.exit())
  await Promise.all(PAGES.map(view => showPage(connect({ url: url! }), view)))
} else await (mode === 'keys' ? viewTimes() : watchCost())

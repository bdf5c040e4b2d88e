// A hot upgrade beside each host, and of its own behavior, while calls go on.
import { simulateNodes } from '@troupe/actors/testing'
import { expect, test } from 'vitest'
import type * as Counters from './counters.ts'
import { addDuring, countsOf, HOST_NAMES } from './counters.ts'

const SEED = Number(process.env['SEED'] ?? 1)
let copies = 0

test.each(HOST_NAMES.flatMap(host => [0, 1].map(threads => [host, threads] as const)))(
  '%s, %i threads',
  async (host, threads) => {
    const copy = new URL(`./counters.ts?copy=${++copies}`, import.meta.url).href
    const { HOSTS } = (await import(copy)) as typeof Counters
    await simulateNodes(
      SEED,
      async cluster => {
        const systems = cluster.names.map(name => cluster.system(name))
        const reports: unknown[] = []
        for (const system of systems) {
          for (const event of ['fault', 'deadLetter', 'unhandledRejection'] as const)
            system.on(event, data => reports.push(data))
          system.on('log', ({ level, text }) => level !== 'info' && reports.push(text))
          await HOSTS[host](system)
        }
        const home = systems[0]!
        const counters = await HOSTS[host](home)
        const upgradeAll = async (): Promise<void> => {
          for (const module of ['./bystander.ts', './bystander.ts', `${copy}&next`, './bystander.ts']) {
            await home.sleep(300)
            await Promise.all(systems.map(system => system.upgrade(new URL(module, import.meta.url))))
          }
          await home.sleep(500)
        }
        const rounds = await addDuring(counters, upgradeAll(), () => home.sleep(40))
        expect(rounds).toEqual(rounds.map((_, at) => counters.map(() => at + 1)))
        expect(await countsOf(counters)).toEqual(rounds.at(-1))
        for (const { ask } of counters) expect(await ask.version()).toBe(2)
        expect(reports).toEqual([])
      },
      { threads },
    )
  },
)

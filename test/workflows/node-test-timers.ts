// Runs a workflow under the mock timers of `node:test`, twice, and prints what other code has seen.
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { mock } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { createSystem } from '@troupe/actors'
import { workflow } from '@troupe/actors/persistent'
import { sharded } from '@troupe/ring'

export const stamp = workflow(import.meta, {
  name: 'stamp',
  run: ctx => ctx.step('wait', () => {}).then(() => [Date.now() === ctx.now(), crypto.randomUUID()] as const),
})

const globals = (): unknown[] => [Date, sleep, Math.random]
const before = globals()
const kept = (): boolean[] => globals().map((value, at) => value === before[at])
const dataDir = mkdtempSync(`${tmpdir()}/stamps-`)
const system = await createSystem({ dataDir, threads: 0 })
const stamps = await system.spawn(sharded(stamp, { shards: 1 }))
const seen: unknown[] = [kept()]
const ids = new Set<string>()
for (const key of ['a', 'b']) {
  mock.timers.enable({ apis: ['Date', 'setTimeout'], now: Date.now() })
  const [isReplayed, id] = await stamps.at(key).ask.run()
  mock.timers.reset()
  ids.add(id)
  seen.push([isReplayed, ...kept().slice(0, 2)])
}
await system.close()
rmSync(dataDir, { recursive: true })
console.log(JSON.stringify([...seen, ids.size]))

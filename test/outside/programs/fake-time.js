// Uses a system from its creation to its close, while a test runner's fake timers stand still.
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { behavior, createSystem, offload } from '@troupe/actors'
import { anyone, door, gateway } from '@troupe/actors/http'
import { persistent, postgres, remind, sqlite, workflow } from '@troupe/actors/persistent'
import { lockServer, mutex } from '@troupe/lock'
import { sharded } from '@troupe/ring'

const DAY_MS = 86_400_000

export const double = offload(import.meta, 'double', n => 2 * n)
export const order = workflow(import.meta, { name: 'order', run: ctx => ctx.step('pay', () => 'paid') })
export const trial = behavior(import.meta, {
  name: 'trial',
  state: () => ({ status: 'running' }),
  handlers: {
    begin: ctx => remind(ctx, 'end', { in: 14 * DAY_MS }),
    end: ctx => void (ctx.state.status = 'over'),
    status: ctx => ctx.state.status,
    now: ctx => ctx.now(),
  },
  options: { status: { readonly: true } },
})

/** Rejects or hangs if something does not work. Without the `url` of a PostgreSQL, the store is SQLite. */
export async function useSystem({ threads, url, advance }) {
  const folder = mkdtempSync(join(tmpdir(), 'fake-time-'))
  const store = url ? postgres(url) : sqlite(join(folder, 'store.sqlite'))
  const system = await createSystem({ threads, store, askDeadline: 60_000 })
  const problems = []
  system.on('log', ({ actor, text }) => actor === 'clock' && problems.push(text))
  const key = crypto.randomUUID()
  await system.run(double, 21)
  await (await system.spawn(sharded(order))).at(key).ask.run()
  await mutex(await system.spawn(lockServer), key).using(() => {})

  const ann = (await system.spawn(sharded(persistent(trial)))).at(key)
  await ann.ask.begin()
  const api = gateway(system, { ann: door(ann, { reads: ['status'], allow: anyone }) })
  const live = await api.fetch(new Request('http://localhost/ann/status', { headers: { accept: 'text/event-stream' } }))
  await ann.ask.end()
  for await (const bytes of live.body) if (Buffer.from(bytes).includes('over')) break
  await api.close()

  if (threads === 0) {
    const bob = (await system.spawn(sharded(persistent(trial)))).at(`${key}-2`)
    await bob.ask.begin()
    advance(15 * DAY_MS)
    if ((await bob.ask.now()) !== Date.now()) problems.push('ctx.now() ignores the fake Date')
    else while ((await bob.ask.status()) !== 'over');
  }
  await system.close()
  rmSync(folder, { recursive: true })
  if (problems.length > 0) throw new Error(problems.join('\n'))
}

// Set-ups that are fine in development, and harmful in production, are reported only there.
import { behavior, createSystem, type System } from '@troupe/actors'
import { anyone, door, gateway } from '@troupe/actors/http'
import { afterEach, expect, test, vi } from 'vitest'

afterEach(() => void vi.unstubAllEnvs())

async function logOf(env: Record<string, string>, run: (system: System) => Promise<void>): Promise<string[]> {
  for (const [name, value] of Object.entries(env)) vi.stubEnv(name, value)
  const lines: string[] = []
  await using system = await createSystem({ threads: 0 })
  system.on('log', ({ text }) => lines.push(text))
  await run(system)
  return lines
}

const clock = behavior(import.meta, {
  name: 'clock',
  state: () => 0,
  handlers: { time: ctx => ctx.state },
  options: { time: { readonly: true } },
})

test.for([
  ['production', {}, 1],
  ['production', { 'x-forwarded-for': '192.0.2.1' }, 0],
  ['test', {}, 0],
] as const)('in %s, anonymous callers with the headers %j cause %i warnings', async ([NODE_ENV, headers, count]) => {
  const lines = await logOf({ NODE_ENV }, async system => {
    const api = gateway(system, { clock: door(await system.spawn(clock), { reads: ['time'], allow: anyone }) })
    for (let call = 0; call < 2; call++)
      expect((await api.fetch(new Request('http://localhost/clock/time', { headers }))).status).toBe(200)
  })
  expect(lines).toEqual(Array(count).fill(expect.stringContaining('no rate limit applies')))
})

test.for([
  ['production', 'node main.ts', 1],
  ['production', 'exec node main.ts', 0],
  ['development', 'node main.ts', 0],
] as const)('in %s, npm start with "%s" causes %i warnings', async ([NODE_ENV, script, count]) => {
  const npm = { npm_lifecycle_event: 'start', npm_lifecycle_script: script, npm_config_user_agent: 'npm/11.0.0' }
  const lines = await logOf({ NODE_ENV, ...npm }, system => system.leaveOnSignal())
  expect(lines).toEqual(Array(count).fill(expect.stringContaining('SIGTERM may not reach')))
})

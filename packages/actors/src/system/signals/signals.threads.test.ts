// The parts of `leaveOnSignal` that need no signal. test/cluster/signals.processes.slow.test.ts has the others.
import { once } from 'node:events'
import type { AddressInfo } from 'node:net'
import { expect, onTestFinished, test } from 'vitest'
import type { StoreHealth } from '../../store/health.ts'
import { createSystem } from '../create-system.ts'
import type { ReplicaHealth } from '../../hosting/nodes/data-hosts.ts'
import { answerCheck, serveChecks } from '../health/health-checks.ts'

const well = { member: true, majority: true, leaving: false }

test.each([
  [{}, 200, 200],
  [{ majority: false }, 503, 200],
  [{ store: { state: 'down' } as StoreHealth }, 503, 200],
  [{ store: { state: 'slow' } as StoreHealth }, 200, 200],
  [{ leaving: true }, 503, 200],
  [{ member: false, leaving: true }, 503, 200],
  [{ member: false }, 503, 503],
])('with %o, ready is %i and alive is %i', (health, ...statuses) => {
  expect(['ready', 'alive'].map(name => answerCheck(name, { ...well, ...health }).status)).toEqual(statuses)
})

test.each([
  [{}, 200, 200],
  [{ replicas: { caughtUp: true } as ReplicaHealth }, 200, 200],
  [{ replicas: { caughtUp: false } as ReplicaHealth }, 200, 503],
  [{ majority: false }, 503, 503],
])('with %o, ready is %i and caught-up is %i', (health, ...statuses) => {
  expect(['ready', 'caught-up'].map(name => answerCheck(name, { ...well, ...health }).status)).toEqual(statuses)
})

test('the probes are served, and a port that is taken is an error', async () => {
  const server = serveChecks({ port: 0, host: '127.0.0.1' }, () => ({ ...well, majority: false }))
  onTestFinished(() => void server.close())
  await once(server, 'listening')
  const { port } = server.address() as AddressInfo
  const answers = await Promise.all(['ready', 'alive?x', ''].map(path => fetch(`http://127.0.0.1:${port}/${path}`)))
  expect(answers.map(({ status }) => status)).toEqual([503, 200, 404])
  await using system = await createSystem({ threads: 0 })
  await expect(system.leaveOnSignal({ probes: { port, host: '127.0.0.1' } })).rejects.toThrow('EADDRINUSE')
})

test('outside a cluster, leave closes the system, which gives the signals back', async () => {
  const listeners = process.listenerCount('SIGTERM')
  const system = await createSystem({ threads: 0 })
  for (const options of [{ deadline: Infinity }, { delay: 25_000 }, { probes: '80' }, { servers: [{}] }, { after: 1 }])
    await expect(system.leaveOnSignal(options as never)).rejects.toThrow(`leaveOnSignal: ${Object.keys(options)[0]} is`)
  await system.leaveOnSignal()
  await expect(system.leaveOnSignal()).rejects.toThrow('called before')
  expect(await system.leave()).toEqual({ moved: 0, left: [] })
  expect([system.health().member, process.listenerCount('SIGTERM')]).toEqual([false, listeners])
  await expect(system.leaveOnSignal()).rejects.toMatchObject({ code: 'system-closed' })
})

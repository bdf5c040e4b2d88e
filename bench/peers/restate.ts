// Restate: a server with a log of its own, which calls the handlers of restate.service.ts. Callers reach it over HTTP.
//
// Settings: one node, which syncs its log before it answers; 4 partitions in place of 24, as suits a small machine; all
// ports on 127.0.0.1; no telemetry. Each trial starts a server, so that an idle one takes no time from other contenders.

import { dirname, join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import type { Trials } from '../harness/measure.ts'
import { overHttp, runsPerSecond, writesPerSecond } from '../workloads/stored.ts'
import { requireOf, RESTATE_SERVER } from './on-demand.ts'
import { freePort, startServer } from './processes.ts'
import { serveFile } from './servers.ts'

const PARTITIONS = 4
const START_TIMEOUT_MS = 60_000
/** Enough keys to reach every partition, each of which starts in its own time. */
const PROBE_KEYS = 32

/** Posts until the server, which is still starting, accepts the request. */
async function postWhenReady(url: string, value: unknown): Promise<void> {
  const request = { method: 'POST', headers: { 'content-type': 'application/json' }, body: JSON.stringify(value) }
  for (const deadline = performance.now() + START_TIMEOUT_MS; ; await sleep(50)) {
    try {
      const response = await fetch(url, request)
      const text = await response.text()
      if (!response.ok) throw new Error(`Restate answers ${response.status}: ${text}`)
      return
    } catch (error) {
      if (performance.now() > deadline) throw error
    }
  }
}

/** Starts the server and the service, and returns the port for callers. */
async function startRestate(): Promise<number> {
  const [fabric, admin, ingress] = [await freePort(), await freePort(), await freePort()]
  const file = join(dirname(requireOf('Restate').resolve(`${RESTATE_SERVER}/package.json`)), 'bin/restate-server')
  const env = {
    RESTATE_DISABLE_TELEMETRY: 'true',
    DO_NOT_TRACK: '1',
    RESTATE_ADMIN__BIND_ADDRESS: `127.0.0.1:${admin}`,
    RESTATE_INGRESS__BIND_ADDRESS: `127.0.0.1:${ingress}`,
  }
  const flags = {
    'listen-mode': 'tcp',
    'bind-ip': '127.0.0.1',
    'bind-port': fabric,
    'advertised-host': '127.0.0.1',
    'default-num-partitions': PARTITIONS,
    'log-filter': 'error',
  }
  const args = Object.entries(flags).map(([name, value]) => `--${name}=${value}`)
  serveFile(file, folder => ['--base-dir', folder, ...args], { env })
  const service = await startServer('./restate.service.ts')
  await postWhenReady(`http://127.0.0.1:${admin}/deployments`, { uri: `http://127.0.0.1:${service}` })
  const probe = (n: number): Promise<void> => postWhenReady(`http://127.0.0.1:${ingress}/counter/probe-${n}/add`, 1)
  await Promise.all(Array.from({ length: PROBE_KEYS }, (_, n) => probe(n)))
  return ingress
}

export const trials: Trials = {
  'persistent-http': async plan => await writesPerSecond(plan, (await overHttp(await startRestate())).add),
  'workflows-http': async plan => await runsPerSecond(plan, (await overHttp(await startRestate())).run),
}

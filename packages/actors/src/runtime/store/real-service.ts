// Creates the service of a real store, on the real clock. Its timers do not keep the process alive.
import { performance } from 'node:perf_hooks'
import { clearTimeout, setTimeout } from 'node:timers'
import type { StoreDescription } from '../../store/description.ts'
import type { StoreClock } from '../../store/health.ts'
import type { ProcessIdentity } from '../../store/process-tables.ts'
import { StoreService, type StoreServiceDeps } from '../../store/service.ts'
import { openStore } from '../../store/sql/open.ts'
import { thisProcess } from './local-process.ts'

const clock: StoreClock = {
  now: () => performance.now(),
  wall: () => Date.now(),
  setTimer(ms, run) {
    const timer = setTimeout(run, ms).unref()
    return () => clearTimeout(timer)
  },
}

export function realService(
  store: StoreDescription,
  identity: ProcessIdentity,
  deps: Omit<StoreServiceDeps, 'clock' | 'open' | 'process'>,
): StoreService {
  return new StoreService({ ...deps, clock, process: { ...identity, ...thisProcess() }, open: () => openStore(store) })
}

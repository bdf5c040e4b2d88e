// Creates the service of a real store, on the real clock. Its timers do not keep the process alive.
import { clearTimeout, setTimeout } from 'node:timers'
import { ClockVote, MAX_READING_AGE_MS } from '../membership/clock-vote.ts'
import type { StoreDescription } from '../../store/description.ts'
import type { StoreClock } from '../../store/health.ts'
import type { ProcessIdentity } from '../../store/process-tables.ts'
import { StoreService, type StoreServiceDeps } from '../../store/service.ts'
import { openStore } from '../../store/sql/open.ts'
import { Clock, type ClockOrigin } from '../lanes/clock.ts'
import { machineTime } from '../time/real-time.ts'
import { thisProcess } from './local-process.ts'

const setTimer: StoreClock['setTimer'] = (ms, run) => {
  const timer = setTimeout(run, ms).unref()
  return () => clearTimeout(timer)
}

export function realService(
  store: StoreDescription,
  identity: ProcessIdentity,
  origin: ClockOrigin,
  deps: Omit<StoreServiceDeps, 'clock' | 'open' | 'process'>,
): StoreService {
  const clock = new Clock(origin)
  const vote = new ClockVote()
  const onTime = (time: number, tookMs: number): void => {
    if (tookMs > MAX_READING_AGE_MS) return
    const now = clock.awake()
    vote.update(machineTime() - now, [], time - now)
    clock.setOffset('store', vote.time)
    clock.setOffset('database', time - now)
  }
  return new StoreService({
    ...deps,
    clock: { now: () => clock.now(), wall: () => clock.wall(), earliestWall: () => clock.earliestWall(), setTimer },
    process: { ...identity, ...thisProcess() },
    open: () => openStore(store, onTime),
  })
}

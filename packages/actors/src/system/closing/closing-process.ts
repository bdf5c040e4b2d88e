// A real process, as the shutdown (shutdown.ts) sees it: what each of its steps has to close.
import { setImmediate } from 'node:timers' // Imported, so that a test's fake timers do not replace it.
import type { ClosingProcess } from './shutdown.ts'
import { FLUSH_SPANS_WITHIN_MS } from '../tracing.ts'
import { announceExit } from '../../runtime/modules/host-mark.ts'
import type { MainThread } from '../main-thread.ts'

export function closingProcess(main: MainThread): ClosingProcess {
  const { core, hosts } = main
  let answered: Promise<void>[] = []
  return {
    threads: () => main.livingHosts(),
    hooksOn: thread => hosts!.countsOf(thread).hooks,
    actorsOn: thread => hosts!.countsOf(thread).actors,
    beginClose: () => {
      main.idleExit?.stop()
      answered = Array.from(main.gateways.endpoints, endpoint => endpoint.close())
      // The actors of a script outlive it, so its last tells must not end with the proxies that still hold them.
      return main.settings.node?.hosts === false && main.system.health().majority ? core.groups.end() : undefined
    },
    onActorsStopped: () => {
      if (main.system.isExiting) announceExit()
    },
    stopReplacingThreads: () => hosts?.close(),
    usesStore: () => main.store !== undefined,
    endThreads: async ms => {
      if (hosts === undefined) return
      hosts.expectEnd()
      for (const thread of hosts.living) core.calls.send(thread, 'end', undefined)
      await hosts.end(ms + (main.settings.tracing === undefined ? 0 : FLUSH_SPANS_WITHIN_MS))
      // A terminated thread has not announced its end. Mark all as lost, or later messages to them would wait forever.
      for (const thread of hosts.all) core.lostThread(thread)
    },
    disconnect: async () => {
      await Promise.all(answered)
      main.platform.part()
      await main.cluster?.close() // first, as the hub may have a row to delete
      await main.store?.close()
    },
    release: async () => {
      main.deadlocks.close()
      main.clockWatch?.close()
      main.probePort.close()
      main.platform.close()
      await new Promise(done => setImmediate(done)) // Node.js reports the most recent unhandled rejections only now.
      main.endListening()
      main.signals?.onClosed()
    },
  }
}

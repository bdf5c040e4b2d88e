// The command `can-stop`, which scripts put before the restart of a node.
//
// Invariant: it exits with 0 only after a check that has found no obstacle.
import { setTimeout as sleep } from 'node:timers/promises'
import { styled } from './cell.ts'
import { type Command, EXIT } from './command.ts'

const RECHECK_DELAY_MS = 1_000

export const canStop: Command = {
  name: 'can-stop',
  takes: ['NODE'],
  summary: 'whether replicated data lets a node stop now',
  options: { wait: { value: 'SECONDS', help: 'check again for this long, until the node may stop' } },
  async run(call) {
    const node = call.args[0]!
    const until = performance.now() + 1_000 * (call.integer('wait') ?? 0)
    let view = await call.inspector().view('canStop', { node })
    if (!view.ok && performance.now() < until) call.output.remark(`waiting: ${view.reasons[0]}`)
    while (!view.ok && performance.now() < until) {
      await sleep(RECHECK_DELAY_MS)
      view = await call.inspector().view('canStop', { node })
    }
    call.output.write(view, screen => {
      screen.line(view.ok ? `Node ${node} may stop.` : styled('red', `Node ${node} must not stop now:`))
      for (const reason of view.reasons) screen.paragraph([`- ${reason}`], 2)
    })
    return view.ok ? EXIT.ok : EXIT.failed
  },
}

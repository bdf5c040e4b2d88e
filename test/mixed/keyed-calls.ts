// A program that all releases run on one dataDir: `node keyed-calls.ts FOLDER ACTION…`. It prints a till's sum after each.
import { hash } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'
import { behavior, createSystem, Refusal } from '@troupe/actors'
import { anyone, door, gateway } from '@troupe/actors/http'
import { persistent, type Step, transaction, workflow, type WorkflowContext } from '@troupe/actors/persistent'
import { sharded } from '@troupe/ring'

const [dataDir, ...actions] = process.argv.slice(2) as [string, ...string[]]

const till = behavior(import.meta, {
  name: 'till',
  state: () => ({ sum: 0 }),
  handlers: { put: ctx => ++ctx.state.sum, take: ctx => --ctx.state.sum, sum: ctx => ctx.state.sum },
})
async function pay(step: Step): Promise<never> {
  await transaction(step, [step.group(till).at('red')], ({ ask }) => ask.put())
  throw new Refusal('closed')
}
const order = workflow(import.meta, {
  name: 'order',
  async run(ctx: WorkflowContext) {
    const undo = (_: unknown, step: Step): unknown => step.group(till).at('red').with(step).ask.take()
    // Only this tree gets that action. Without `undoRefused`, it would make a cancelled run stuck.
    const choice = actions.includes('start undone') && { undoRefused: ctx.key === 'undone' }
    await ctx.step('pay', pay, { undo, ...choice }).catch(() => ctx.sleep(Infinity))
  },
})

const system = await createSystem({ dataDir, threads: 0, askDeadline: 60_000 })
system.on('log', () => {})
const red = (await system.spawn(sharded(persistent(till), { shards: 1 }))).at('red')
const orders = await system.spawn(sharded(order, { shards: 1 }))
const api = gateway(system, { till: door(red, { calls: ['put'], allow: anyone }) })
async function post(path: string, key: string): Promise<void> {
  // an anonymous caller without an address needs a key that looks random
  const headers = { 'content-type': 'application/json', 'idempotency-key': hash('md5', key) }
  const answer = await api.fetch(new Request(`http://localhost/till/${path}`, { method: 'POST', headers }))
  if (!answer.ok) throw new Error(await answer.text())
}
const ACTIONS: Record<string, (key: string) => Promise<unknown>> = {
  ask: key => post('put', key),
  tell: key => post('put?tell', key),
  async start(key) {
    const { ask } = orders.at(key)
    for (await ask.start(); (await ask.status()).finished === 0;) await sleep(20)
  },
  async cancel(key) {
    const { ask } = orders.at(key)
    await ask.cancel()
    await ask.result().catch((error: Refusal) => error.code === 'cancelled' || Promise.reject(error))
  },
}
for (const [action, key] of actions.map(text => text.split(' '))) {
  await ACTIONS[action!]!(key!)
  console.log(await red.ask.sum())
}
await system.close()

// A page during a roll, with the client of the release that is installed beside this file. It calls and listens on a
// WebSocket until it gets a message.
import { setTimeout as sleep } from 'node:timers/promises'
import { client } from '@troupe/actors/client'
import { record } from './history.ts'
import type { Api } from './node.ts'

const CALL_PAUSE_MS = 100
const DEADLINE_MS = 30_000
const [url, name] = process.argv.slice(2) as [string, string]

const log = (...parts: unknown[]): void => console.error(new Date().toISOString(), ...parts)

// the client falls back to HTTP in silence, so its WebSockets are logged, and the calls that really take one are counted
globalThis.WebSocket = class extends WebSocket {
  constructor(...args: ConstructorParameters<typeof WebSocket>) {
    super(...args)
    log('WebSocket: connecting')
    for (const type of ['open', 'error', 'close']) this.addEventListener(type, () => log(`WebSocket: ${type}`))
    this.addEventListener('message', ({ data }) => {
      if (/"again"|"maxBytes"/.test(data)) log(`WebSocket: ${data}`)
    })
  }
  override send(text: string): void {
    if (text.startsWith('{"args"')) record('progress', `WebSocket of ${name}`, '')
    super.send(text)
  }
}

let isWorking = true
process.once('message', () => (isWorking = false)).once('disconnect', () => process.exit(1))
const fail = (error: unknown): void => {
  log(error)
  record('failure', name, String(error))
}
const { room } = client<Api>(url, { calls: 'websocket', problem: fail })
await new Promise<void>(resolve => {
  const onState = (state: string): void => {
    log(state)
    if (state === 'open') resolve()
  }
  room.with({ state: onState }).on('counted', ([page, count]) => {
    if (page !== name) return
    record('counted', `order of the events of ${name}`, String(count))
    record('delivered', `events of ${name}`, String(count))
  })
})
for (; isWorking; await sleep(CALL_PAUSE_MS)) {
  try {
    const count = await room.with({ deadline: DEADLINE_MS }).ask.count(name)
    record('counted', `calls of ${name}`, String(count))
    record('accepted', `events of ${name}`, String(count))
  } catch (error) {
    fail(error)
  }
}
process.send!('finished')

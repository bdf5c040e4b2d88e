// Serves the built site, calls its gateway, and prints what came back.
import { createServer } from 'node:http'
import next from 'next'

const site = next({ dev: false })
await site.prepare()
const server = createServer(site.getRequestHandler())
await new Promise(listening => server.listen(0, '127.0.0.1', listening))
const call = (path, init) => fetch(`http://127.0.0.1:${server.address().port}/api/counters/${path}`, init)

const json = { method: 'POST', body: '[]', headers: { 'content-type': 'application/json' } }
console.log(`call: ${await (await call('a/add', json)).text()}`)
const form = new FormData()
form.append('file', new File(['hello'], 'a.txt'))
console.log(`form: ${await (await call('a/size', { method: 'POST', body: form })).text()}`)

let events = ''
for await (const piece of (await call('a/value', { headers: { accept: 'text/event-stream' } })).body)
  if (/data: .*\n/.test((events += Buffer.from(piece)))) break
console.log(`feed: ${/data: (.*)/.exec(events)[1]}`)

const otherCaller = { headers: { 'x-forwarded-for': '192.0.2.1' } }
const responses = [await call('b/value'), await call('c/value'), await call('c/value', otherCaller)]
console.log(`keys: ${responses.map(response => response.status).join(' ')}`)
process.exit()

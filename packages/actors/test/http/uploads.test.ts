// Files from HTML forms, and files that arrive slowly.
import { createSystem } from '@troupe/actors'
import { client } from '@troupe/actors/client'
import { anyone, door, gateway } from '@troupe/actors/http'
import { expect, onTestFinished, test } from 'vitest'
import { archive } from '../fixtures/uploads.ts'

async function open() {
  const system = await createSystem({ threads: 0 })
  onTestFinished(() => system.close())
  const ref = await system.spawn(archive)
  const api = gateway(system, {
    it: door(ref, {
      calls: ['put', 'stream', 'titled', 'titledStream', 'refuse', 'named', 'sized', 'parse'],
      allow: anyone,
    }),
  })
  const post = async (path: string, body: NonNullable<RequestInit['body']>, headers: Record<string, string> = {}) => {
    const init = { method: 'POST', body, headers, duplex: 'half' } as const
    const response = await api.fetch(new Request(`http://localhost/it/${path}`, init), {
      remoteAddr: { hostname: '192.0.2.1' },
    })
    const reply = response.body === null ? undefined : ((await response.json()) as { code?: string })
    return [response.status, reply?.code ?? reply]
  }
  return { ref, post, remote: client(api).it }
}
function form(...parts: (readonly [name: string, value: string | File])[]): FormData {
  const data = new FormData()
  for (const [name, value] of parts) data.append(name, value)
  return data
}
const file = (text: string) => ['file', new File([text], 'größe.txt')] as const
/** The envelope as text, and its headers. */
async function encoded(data: FormData): Promise<[string, Record<string, string>]> {
  const response = new Response(data)
  return [await response.text(), Object.fromEntries(response.headers)]
}

test.each(['put', 'stream'])('%s gets the file of a form, without the envelope', async handler => {
  const { ref, post } = await open()
  const text = 'line\r\n--not the boundary\r\n'
  expect(await post(handler, form(['token', 'a'], file(text), ['button', 'b']))).toEqual([200, 1])
  expect(await post(handler, form(file('x'.repeat(1_000))))).toEqual([200, 2])
  expect(await ref.ask.files()).toEqual([text, 'x'.repeat(1_000)])
})

test.each(['titled', 'titledStream'])('%s gets the checked fields as its second argument', async handler => {
  const { post } = await open()
  const reply = { size: 3, title: 'Hello', file: 'größe.txt' }
  expect(await post(handler, form(['title', 'Hello'], file('abc')))).toEqual([200, reply])
  expect(await post(handler, form(file('abc')))).toEqual([422, 'invalid-arguments'])
  expect(await post(handler, form(['title', 'Hello'], file('x'.repeat(1_001))))).toEqual([413, 'content-too-large'])
})

test.each(['put', 'stream'])('%s stores nothing of a form that is not one complete file', async handler => {
  const { ref, post } = await open()
  const [text, headers] = await encoded(form(file('abcdef')))
  const statuses = [
    await post(handler, form(['title', 'a'])),
    await post(handler, text.replace('größe.txt', ''), headers),
    await post(handler, form(file('a'), file('b'))),
    await post(handler, text.slice(0, text.indexOf('def')), headers),
    await post(handler, text, { 'content-type': 'multipart/form-data' }),
    await post(handler, 'no envelope', headers),
  ].map(([status]) => status)
  for (const status of statuses) expect([400, 409, 422]).toContain(status)
  expect(await ref.ask.files()).toEqual([])
})

test.each(['put', 'stream'])('%s: an Idempotency-Key stands for the file, not for its envelope', async handler => {
  const { post } = await open()
  const headers = { 'idempotency-key': 'a' }
  expect(await post(handler, form(file('abc')), headers)).toEqual([200, 1])
  expect(await post(handler, form(file('abc')), headers)).toEqual([200, 1])
  expect(await post(handler, form(file('abd')), headers)).toEqual([422, 'idempotency-key-reused'])
})

test('a told file is acknowledged when all of it has arrived', async () => {
  const { ref, post } = await open()
  let sent = 0
  const body = new ReadableStream<Uint8Array>({
    pull: to => (sent++ < 50 ? to.enqueue(Buffer.from('ab')) : to.close()),
  })
  expect(await post('stream?tell', body)).toEqual([202, undefined])
  expect(sent).toBe(51)
  expect(await ref.ask.files()).toEqual(['ab'.repeat(50)])
})

test('a file that its handler refuses is given up', async () => {
  const { post } = await open()
  const cancelled = Promise.withResolvers<void>()
  const body = new ReadableStream<Uint8Array>({
    pull: to => to.enqueue(Buffer.from('ab')),
    cancel: () => cancelled.resolve(),
  })
  expect(await post('refuse', body)).toEqual([403, 'forbidden'])
  await cancelled.promise
})

test.each(['titled', 'titledStream', 'named'])('no kind of body gets past the schemas of %s', async handler => {
  const { ref, post } = await open()
  await post('put', 'kept')
  for (const type of ['octet-stream', 'json', 'x-www-form-urlencoded']) {
    const [status] = await post(handler, '[1,2]', { 'content-type': `application/${type}` })
    expect([415, 422]).toContain(status)
  }
  expect(await ref.ask.files()).toEqual(['kept'])
})

test('the client sends a file together with other arguments, and schemas fill in what is left out', async () => {
  const { remote } = await open()
  const [blob, fields] = [new Blob(['abc']), { title: 'a/b?&', file: 'ä' }]
  expect(await remote.ask.titled(blob, fields)).toEqual({ size: 3, ...fields })
  expect(await remote.ask.titledStream(blob.stream(), fields)).toEqual({ size: 3, ...fields })
  expect(await remote.ask.named(2, blob)).toEqual([2, 'abc'])
  expect(await remote.ask.sized(blob)).toEqual([7, 'abc'])
  await expect(remote.ask.sized(blob, 0.5)).rejects.toMatchObject({ code: 'invalid-arguments' })
})

test('an Idempotency-Key stands for the arguments beside a file, too', async () => {
  const { post } = await open()
  const headers = { 'idempotency-key': 'a', 'content-type': 'application/octet-stream' }
  expect(await post('sized?args=1', 'abc', headers)).toEqual([200, [1, 'abc']])
  expect(await post('sized?args=2', 'abc', headers)).toEqual([422, 'idempotency-key-reused'])
})

test.each(['put', 'stream'])('%s refuses a form without enctype, and takes a file from curl', async handler => {
  const { ref, post } = await open()
  const curl = { 'content-type': 'application/x-www-form-urlencoded' }
  const refused = [415, 'unsupported-media-type']
  expect(await post(handler, new URLSearchParams({ photo: 'cat.png' }))).toEqual(refused)
  expect(await post(handler, 'photo=cat.png', { ...curl, origin: 'http://localhost' })).toEqual(refused)
  await post(handler, 'a=b', curl)
  expect(await ref.ask.files()).toEqual(['a=b'])
})

test('a schema that throws has not run the handler', async () => {
  const { remote } = await open()
  await expect(remote.ask.parse('{')).rejects.toMatchObject({ code: 'fault', ran: 'no' })
})

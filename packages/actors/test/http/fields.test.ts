// Forms and queries that repeat a name.
import { behavior, bytes, chunks, createSystem, takes } from '@troupe/actors'
import { anyone, door, gateway } from '@troupe/actors/http'
import * as v from 'valibot'
import { describe, expect, onTestFinished, test } from 'vitest'
import { z } from 'zod'

const Fields = z.object({
  title: z.string().min(2).optional(),
  tags: z.array(z.string()).optional(),
  either: z.union([z.string(), z.array(z.string())]).optional(),
  box: z.stringbool().optional(),
  text: z.coerce.string().toUpperCase().optional(),
  flag: z.coerce.boolean().optional(),
  split: z.coerce
    .string()
    .transform(text => text.split(','))
    .optional(),
  joined: z
    .array(z.string())
    .transform(all => all.join())
    .optional(),
  count: z
    .union([z.string(), z.array(z.string())])
    .transform(all => [all].flat().length)
    .optional(),
  anything: z.unknown().optional(),
  size: z.enum(['s', 'm', 'any']).catch('any').optional(),
  caught: z.array(z.string()).catch([]).optional(),
  nullable: z.array(z.string()).nullish(),
  named: z.array(z.string()).meta({ id: 'Names' }).optional(),
  wrapped: z.preprocess(value => [value].flat(), z.array(z.string())).optional(),
  lenient: z.preprocess(value => value === '1', z.boolean()).optional(),
})
export const echo = behavior(import.meta, {
  name: 'fields-echo',
  state: () => ({}),
  handlers: {
    find: takes(Fields, (_ctx, fields) => fields),
    other: takes(v.object({ tags: v.array(v.string()), box: v.string() }), (_ctx, fields) => fields),
    renamed: takes(
      z.object({ q: z.coerce.string() }).transform(({ q }) => ({ query: q })),
      (_ctx, fields) => fields,
    ),
    put: takes([bytes(100), Fields], (_ctx, _file, fields) => fields),
    add: takes([chunks(1_000_000), Fields], async (_ctx, parts, fields) => (await Array.fromAsync(parts), fields)),
  },
  options: { find: { readonly: true }, other: { readonly: true }, renamed: { readonly: true } },
})

async function open() {
  const system = await createSystem({ threads: 0 })
  onTestFinished(() => system.close())
  const options = { reads: ['find', 'other', 'renamed'], calls: ['put', 'add'], allow: anyone } as const
  const api = gateway(system, { it: door(await system.spawn(echo), options) })
  return async (path: string, init?: RequestInit): Promise<unknown> => {
    const response = await api.fetch(new Request(`http://localhost/it/${path}`, init))
    const body = (await response.json()) as { detail?: string }
    return response.ok ? body : `${response.status} ${body.detail}`
  }
}
function formOf(query: string): FormData {
  const form = new FormData()
  for (const [name, value] of new URLSearchParams(query)) form.append(name, value)
  form.append('file', new Blob(['abc']), 'a.txt')
  return form
}

describe.each(['find', 'put', 'add'])('%s', handler => {
  test.each([
    ['tags=a&tags=b&tags=a', { tags: ['a', 'b', 'a'] }],
    ['tags=a', { tags: ['a'] }],
    ['tags=0&tags=1', { tags: ['0', '1'] }],
    ['either=a', { either: 'a' }],
    ['either=0&either=1', { either: ['0', '1'] }],
    ['box=0', { box: false }],
    ['box=0&box=1', { box: true }],
    ['tags=a&lenient=0&lenient=1', { tags: ['a'], lenient: true }],
    ['title=ab&title=ab&unknown=1&unknown=2', { title: 'ab' }],
    ['title=ab&title=cd', expect.stringMatching(/^422 .*title/)],
    ['text=a&text=b', expect.stringMatching(/^422 .*text: .*repeated/)],
    ['joined=a&joined=b&text=a&text=b', expect.stringMatching(/^422 [^;]*text: [^;]*$/)],
    ['text=a,b', { text: 'A,B' }],
    ['text=a&text=a', { text: 'A' }],
    ['text=0&text=1', { text: '1' }],
    ['flag=no&flag=off&flag=0', expect.stringMatching(/^422 .*flag: .*repeated/)],
    ['split=a&split=b', expect.stringMatching(/^422 .*split: .*repeated/)],
    ['anything=a&anything=b', expect.stringMatching(/^422 .*anything: .*repeated/)],
    ['size=s&size=m', expect.stringMatching(/^422 .*size: .*repeated/)],
    ['caught=sea&nullable=a&named=b&wrapped=c', { caught: ['sea'], nullable: ['a'], named: ['b'], wrapped: ['c'] }],
    ['constructor=a&constructor=b&__proto__=a', {}],
    ['joined=a&joined=b&count=a&count=b', { joined: 'a,b', count: 2 }],
    ['title=a', expect.stringMatching(/^422 .*title: Too small/)],
  ] as const)('takes %s as its schema says, and drops no value', async (query, expected) => {
    const call = await open()
    const reply = handler === 'find' ? call(`find?${query}`) : call(handler, { method: 'POST', body: formOf(query) })
    expect(await reply).toEqual(expected)
  })
})

test('a schema of valibot gets its lists too, and two args in a query are refused', async () => {
  const call = await open()
  expect(await call('other?tags=a&box=&box=on')).toEqual({ tags: ['a'], box: 'on' })
  expect(await call('find?args={}&args=[]')).toMatch(/^400/)
})

test('a repeated name is not joined if the schema renames its field', async () => {
  const call = await open()
  expect(await call('renamed?q=a&q=b')).toMatch(/^422 .*q: .*repeated/)
  expect(await call('renamed?q=a&other=1&other=2')).toEqual({ query: 'a' })
})

test.each([
  ['title', "422 the field 'title' must come before the file"],
  ['button', {}],
])('the field %s behind a streamed file is refused only if the schema takes it', async (name, expected) => {
  const form = new FormData()
  form.append('file', new Blob(['x'.repeat(300_000)]), 'a.txt')
  form.append(name, 'late')
  const encoded = new Response(form)
  const whole = await encoded.bytes()
  async function* slowly(): AsyncGenerator<Uint8Array> {
    for (let at = 0; at < whole.length; at += 1_000)
      yield await new Promise(done => setImmediate(done, whole.subarray(at, at + 1_000)))
  }
  const init = {
    method: 'POST',
    body: ReadableStream.from(slowly()),
    headers: encoded.headers,
    duplex: 'half',
  } as const
  expect(await (await open())('add', init)).toEqual(expected)
})

// Calls from a shell, as the page about HTTP shows them.
import { execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { createInterface } from 'node:readline'
import { promisify } from 'node:util'
import { expect, test } from 'vitest'
import { open } from './open.ts'

const the = open()
const curl = async (path: string, ...args: string[]): Promise<string> =>
  (await promisify(execFile)('curl', ['-s', ...args, the().url + path])).stdout

test('calls, reads, and what is refused', async () => {
  expect(await curl('/shop/take', '--json', '["lamp", 2]')).toBe('{"name":"lamp","left":3}')
  expect(await curl('/shop/left')).toBe('3')
  expect(JSON.parse(await curl('/shop/take', '--json', '["lamp", 9]'))).toMatchObject({
    code: 'sold-out',
    data: { left: 3 },
  })
  expect(await curl('/shop/upload', '-T', import.meta.filename, '-X', 'POST')).toMatch(/^\d+$/)
})

test('events arrive line by line', async () => {
  const child = spawn('curl', ['-sN', '-H', 'authorization: ann', `${the().url}/talk/said?past=1`])
  const lines = createInterface(child.stdout)[Symbol.asyncIterator]()
  const say = (text: string) => curl('/talk/say', '-H', 'authorization: ann', '--json', JSON.stringify(text))
  await say('hi')
  let data: string | undefined
  while (!data?.startsWith('data: {')) data = (await lines.next()).value as string
  expect(JSON.parse(data.slice('data: '.length))).toEqual({ from: 'ann', text: 'hi' })
  child.kill()
  await once(child, 'close')
})

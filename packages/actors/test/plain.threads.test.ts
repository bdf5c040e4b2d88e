// `asPlain(value)` in each way that a value can be sent, compared with `structuredClone`.
import { createHash } from 'node:crypto'
import { openAsBlob, statSync } from 'node:fs'
import { PassThrough } from 'node:stream'
import { StringDecoder } from 'node:string_decoder'
import { asPlain, moved, type System, thread } from '@troupe/actors'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { createTestSystem } from '../../../test/harness/system.ts'
import { Box, echo, mirror, Money, parseText, relay, treeOf } from './fixtures/plain.ts'

let system: System
beforeAll(async () => void (system = await createTestSystem({ threads: 1 })))
afterAll(() => system.close())

const askOn = (id: number) => async (value: unknown) =>
  await (await system.spawn(mirror, undefined, { on: thread(id) })).ask.echo(value)
const SENDERS: Record<string, (value: unknown) => Promise<unknown>> = {
  'an ask on one thread': askOn(0),
  'an ask across threads': askOn(1),
  'an init': async value => await (await system.spawn(mirror, value, { on: thread(1) })).ask.state(),
  run: async value => await system.run(echo, value),
  'a channel': async value => {
    const channel = system.channel<unknown>({ capacity: 1 })
    await channel.send(value)
    return await system.go(relay(channel), { on: thread(1) }).done
  },
}
const SOURCE = "import { a } from 'b'; export const c = { a, d: /e/g, f: [1n, , `g`] }"

describe.for(Object.entries(SENDERS))('asPlain in %s', ([, send]) => {
  test('sends instances as structuredClone does', async () => {
    const cycle = new Box(undefined)
    cycle.content = [cycle, cycle]
    const list = class List extends Array<unknown> {}.of(new Box(1))
    const inherits = Object.assign(Object.create({ inherited: 1 }) as object, { own: 2 })
    for (const value of [treeOf(SOURCE), statSync('.'), cycle, list, inherits, new Map([[new Box(1), new Date(5)]])])
      expect(await send(asPlain(value))).toStrictEqual(structuredClone(value))
  })
  test('keeps codecs and errors', async () => {
    const content = [new Money(5), new RangeError('far')]
    expect(await send(asPlain(new Box(content)))).toStrictEqual({ content })
  })
  test('hands over moved bytes without their wrapper', async () => {
    const bytes = Uint8Array.of(1)
    expect(await send(asPlain(new Box(moved(bytes))))).toStrictEqual({ content: Uint8Array.of(1) })
    expect(bytes.length).toBe(0)
  })
  test('covers only the value that it is given, and is named by NotSendable', async () => {
    const value = [asPlain([[new Box(1)]]), [[new Box(2)]]]
    await expect(send(value)).rejects.toThrow(/\[1]\[0]\[0] is an instance of Box.*wrap the value in asPlain\(…\)/)
  })
  test('is not advised for a built-in class', async () => {
    for (const value of [new URL('a:b'), await openAsBlob(import.meta.filename)])
      await expect(send([value])).rejects.toThrow(/is (an instance of \w+|a Blob .*), which .*; send plain data/)
  })
  test('is not advised for bytes that were moved', async () => {
    const bytes = Uint8Array.of(1)
    await send(moved(bytes))
    for (const value of [bytes, bytes.buffer]) await expect(send(value)).rejects.toThrow(/no usable .*transferred/)
  })
  test('refuses what would arrive empty', async () => {
    const cache = new (class Cache extends Map {})()
    const ofNode = [createHash('md5'), new PassThrough(), new StringDecoder()]
    for (const content of [
      Promise.resolve(),
      new URL('a:b'),
      new WeakMap(),
      cache,
      [].values(),
      new Headers(),
      ...ofNode,
    ])
      await expect(send(asPlain(new Box(content)))).rejects.toThrow(/\.content is .*cannot read a built-in class/)
  })
})

test('an offloaded function returns a syntax tree with asPlain', async () => {
  expect(await system.run(parseText, SOURCE)).toStrictEqual(structuredClone(treeOf(SOURCE)))
})

test('an actor moves with a syntax tree in its state', async () => {
  const ref = await system.spawn(mirror, undefined, { on: thread(0) })
  await ref.ask.parse(SOURCE)
  await ref.move(thread(1))
  expect(await ref.ask.state()).toStrictEqual(structuredClone(treeOf(SOURCE)))
})

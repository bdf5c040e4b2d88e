// The two arguments of `identify`.
import { expect, test } from 'vitest'
import { json, open } from './open.ts'

let inspect: (request: Request, caller: object) => unknown
const the = open({ identify: async (request, caller) => void (await inspect(request, caller)) })

test("a spread copy of identify's second argument keeps the caller's address", async () => {
  let copy: object | undefined
  inspect = (_, caller) => (copy = { ...caller })
  await fetch(`${the().url}/shop/nothing`, json([]))
  expect(copy).toEqual({ address: '127.0.0.1' })
})

test("identify's first argument is a Request that can be cloned and passed to fetch", async () => {
  const seen = Promise.withResolvers<Request>()
  inspect = request => seen.resolve(request)
  await fetch(`${the().url}/shop/nothing`, json([], { authorization: 'ann' }))
  const request = await seen.promise
  expect(Object.getPrototypeOf(request)).toBe(Request.prototype)
  for (const copy of [request.clone(), new Request(request), new Request(request.url, request)])
    expect([copy.method, copy.url, copy.headers.get('authorization')]).toEqual(['POST', request.url, 'ann'])
  expect((await fetch(request)).status).toBe(204)
  expect(request.signal.aborted).toBe(false)
})

test("the signal of identify's Request is aborted when the caller disconnects", async () => {
  const caller = new AbortController()
  const aborted = Promise.withResolvers<boolean>()
  inspect = request => {
    const { signal } = request
    signal.addEventListener('abort', () => aborted.resolve(request.signal === signal))
    caller.abort()
    return aborted.promise
  }
  await expect(fetch(`${the().url}/shop/nothing`, { ...json([]), signal: caller.signal })).rejects.toThrow('aborted')
  expect(await aborted.promise).toBe(true)
})

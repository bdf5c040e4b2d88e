import { randomUUID } from 'node:crypto'
import { EventEmitter } from 'node:events'
import { readFileSync } from 'node:fs'
import * as v from 'valibot'
import { afterEach, expect, test, vi } from 'vitest'
import { z } from 'zod'
import { codec } from '../core/values/sendable.ts'
import { fingerprintOf } from './fingerprint.ts'

afterEach(() => void vi.unstubAllEnvs().unstubAllGlobals())

/** Evaluates a module in which `N` has a value. The module is text, so that no compiler or formatter changes its forms. */
function build(body: string, N: number): unknown {
  const imports = { z, v, vi, codec, randomUUID, EventEmitter, readFileSync }
  // oxlint-disable-next-line no-implied-eval
  return new Function(...Object.keys(imports), 'N', body)(...Object.values(imports), N)
}
function hashOf(body: string, N: number): string {
  const { hash, gap } = fingerprintOf(build(body, N), { skipsRandom: true })
  expect(gap).toBeUndefined()
  return hash
}

test.each([
  'return s => s > N',
  'return s => ({ N })',
  'return ({ [N]: a }) => a',
  'return (s, limit = N) => s > limit',
  'return s => s.map(N => N).length > N',
  'return s => { { const N = 0 } return `${/`/.test(s)}${N}` }',
  'return { index(s) { return s > N } }.index',
  'const f = s => (s > 0 ? g(s) : N), g = s => f(s - 1); return s => g(s)',
  'const rates = { eur: [N] }; return s => rates[s]',
  'const config = { a: { b: N } }; return () => { const { b } = config.a; return b }',
  'const config = new Proxy({}, { get: () => N }); return () => config?.limit',
  'const rates = new Map([[1, new Set([new Date(N)])]]); return s => rates.get(s)',
  'const pattern = new RegExp(N); return s => pattern.test(s)',
  'const format = new Intl.NumberFormat("en", { minimumFractionDigits: N }); return s => format.format(s)',
  'const round = N > 1 ? Math.ceil : Math.floor; return s => round(s)',
  'return ((a, s) => a + s).bind(null, N)',
  'const rules = { limit: N, test(s) { return s > this.limit } }; return s => rules.test(s)',
  'class A { #n; constructor(n) { this.#n = n } add(s) { return s + this.#n } } const a = new A(N); return s => a.add(s)',
  'class A { #n; constructor(n) { this.#n = n } } const a = new A(N); return s => s.plus(a)',
  'class A { f() { return N } } class B extends A {} return () => new B().f()',
  'class A { constructor(n) { this.n = n } f = s => s > this.n } const a = new A(N); return s => a.f(s)',
  'function A() {} A.prototype.f = () => N; return () => new A().f()',
  'const mend = old => { old.id = randomUUID(); old.tier = N }; return old => mend(old)',
  'let limit; return () => (limit ??= N)',
  'vi.stubEnv("LIMIT", String(N)); return () => process.env.LIMIT',
  'vi.stubEnv("LIMIT", String(N)); const env = name => process.env[name]; return () => env("LIMIT")',
  'vi.stubGlobal("LIMIT", N); return () => globalThis.LIMIT',
  'class M {} codec(M, { name: "m", pack: () => 0, unpack: () => N }); return s => s instanceof M',
  'return z.object({ a: z.number().default(N) })',
  'return z.object({ a: z.number().catch(N) }).extend({ b: z.string() })',
  'const f = a => a * N; return z.object({ a: z.number().transform(a => f(a)) })',
  'const schema = z.lazy(() => z.number().default(N)); return s => schema.parse(s)',
  'return v.object({ a: v.pipe(v.number(), v.transform(a => a * N)) })',
  'return { "~standard": { validate: a => ({ value: a * N }) } }',
])('N counts in: %s', body => {
  const [first, again, other] = [1, 1, 2].map(N => hashOf(body, N))
  expect([again === first, other === first]).toEqual([true, false])
})

test.each([
  'const keep = () => N; return ({ N }) => ({ N, a: N.N })',
  'const keep = () => N; return s => { if (s) { var N = 1 } return N }',
  'const config = { port: N, limit: 1 }; return () => { const { limit } = config; return limit + config.limit }',
  'const rules = { port: N, test(s) { return s > this.limit } }; return s => rules.test(s)',
  'vi.stubEnv("PORT", String(N)); return name => process.env[name]',
  'let calls = N; const count = () => calls++; return () => calls + count()',
  'const cache = new Map([[N, 0]]); return s => cache.get(s) ?? cache.set(s, s)',
  'const cache = { [N]: 0 }; return s => (cache[s] ??= s)',
  'class A { static made = 0; constructor() { A.made++ } } A.made = N; return () => new A()',
  'const log = Object.assign(new EventEmitter(), { info: () => N }); return s => log.info(s)',
  'const id = () => N + Math.random(); randomUUID(); return () => ({ a: id(), b: randomUUID(), c: Date.now() })',
  'return N > 1 ? s => ({ s: s, a: "a", b: void 0 }) : (s) => /* b */ ({ s, a: \'a\', b: undefined, })',
  'const s = z.object({ a: z.email(), b: z.uuid().default(randomUUID) }).partial().refine(o => o); if (N > 1) s.parse({}); return s',
  'const s = z.object({ a: z.lazy(() => z.array(s)).optional() }); if (N > 1) s.parse({ a: [{}] }); return s',
  'const s = v.object({ a: v.optional(v.number(), 1) }); if (N > 1) s["~standard"].validate({}); return s',
])('N does not count in: %s', body => expect(hashOf(body, 1)).toBe(hashOf(body, 2)))

test.each([
  ['return () => readFileSync("limit")', 'reads a file'],
  ['const all = new Array(1_000_001); return s => all[s]', 'more than'],
  ['const { proxy, revoke } = Proxy.revocable({}, {}); revoke(); return () => proxy', 'has failed'],
])('a gap is named in: %s', (body, gap) => expect(fingerprintOf(build(body, 0)).gap).toContain(gap))

import { randomUUID } from 'node:crypto'
import { EventEmitter } from 'node:events'
import { readFileSync } from 'node:fs'
import * as v from 'valibot'
import { afterEach, expect, test, vi } from 'vitest'
import { z } from 'zod'
import { codec } from '../core/values/sendable.ts'
import { ALL, type Demand } from './data-flow.ts'
import { fingerprintOf } from './fingerprint.ts'

afterEach(() => void vi.unstubAllEnvs().unstubAllGlobals().restoreAllMocks())

/** Evaluates a module in which `N` has a value. The module is text, so that no compiler or formatter changes its forms. */
function build(body: string, N: number): unknown {
  const imports = { z, v, vi, codec, randomUUID, EventEmitter, readFileSync }
  // oxlint-disable-next-line no-implied-eval
  return new Function(...Object.keys(imports), 'N', body)(...Object.values(imports), N)
}
function hashOf(body: string, N: number, demand: Demand = ALL): string {
  const { hash, gap } = fingerprintOf(build(body, N), { skipsRandom: true, demand })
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

const chainOf = (length: number, link: (n: number) => string): string =>
  Array.from({ length }, (_, n) => link(n)).join('')

test.each([
  ['return () => readFileSync("limit")', 'reads a file'],
  ['const all = new Array(1_000_001); return s => all[s]', 'more than'],
  [
    `return s => { const a0 = s; ${chainOf(40, n => `const a${n + 1} = s ? a${n}.x : a${n}.y;`)} return a40 }`,
    'more than',
  ],
  [`${chainOf(1_500, n => `const f${n + 1} = s => f${n}(s);`)} const f0 = s => s; return f1500`, 'more than'],
  [
    'const require = process.getBuiltinModule("module").createRequire(process.cwd()); return s => require(s)',
    '`require`',
  ],
  ['const { proxy, revoke } = Proxy.revocable({}, {}); revoke(); return () => proxy', 'has failed'],
])('a gap is named in: %s', (body, gap) => expect(fingerprintOf(build(body, 0)).gap).toContain(gap))

test.each([
  ['return () => ({ a: Date.now() })', true],
  ['return () => ({ a: new Date().getUTCFullYear() })', true],
  ['const id = length => randomUUID().slice(length); return () => ({ a: id(8) })', true],
  ['return z.object({ a: z.number().default(Date.now) })', true],
  ['return () => ({ a: 1, b: Date.now(), c: new Date(), d: randomUUID() })', false],
  [
    'const list = [N], f = () => list.slice(); return s => ({ a: [f(), new Map(), new Date(s.at), s.b.trim()] })',
    false,
  ],
  ['return z.object({ a: z.number().min(0).default(N) })', false],
])('whether the field `a` varies in: %s', (body, varies) =>
  expect(fingerprintOf(build(body, 1), { skipsRandom: true, demand: body.includes('z.') ? ALL : [['a']] }).varies).toBe(
    varies,
  ),
)

test('without an inspector, the text of a function counts, and only outside variables are a gap', () => {
  const original = process.getBuiltinModule.bind(process)
  vi.spyOn(process, 'getBuiltinModule').mockImplementation(name => (name === 'node:inspector' ? {} : original(name)))
  const bodies = ['return s => s + 1', 'return s => s + 2', 'return s => s + N + 1', 'return s => s + N + 2']
  const all = bodies.map(body => fingerprintOf(build(body, 1), { home: () => {} }))
  expect(new Set(all.map(({ hash }) => hash)).size).toBe(4)
  expect(all.map(({ gap }) => gap !== undefined)).toEqual([false, false, true, true])
})

// Each function runs too, which shows whether `N` changes the needed field.
test.each([
  'return s => ({ a: 1, b: N })',
  'return s => ({ a: N, b: 1 })',
  'return s => ({ ...s, b: [`${N}`, N.toFixed(1), Date.now() - N, N > 1 ? 1 : 2, N ?? 0, { a: N }] })',
  'return s => ({ ...s, ...(N > 1 && { a: 5 }) })',
  'return s => ({ [N > 1 ? "a" : "b"]: 1 })',
  'return s => ({ b: N, get a() { return this.b } })',
  'const p = { get a() { return this.b } }; return s => ({ __proto__: p, b: N })',
  'const D = { a: 1, b: N }; return s => structuredClone(D)',
  'const D = N > 1 ? { a: undefined } : {}; return s => ({ ...s, ...D })',
  'const D = { b: N, get a() { return this.b } }; return s => D',
  'const f = () => ({ a: 1, b: N }); return s => f()',
  'const f = () => ({ a: 1, b: N }); return s => ({ a: f().a + f().b })',
  'const f = () => N; return s => ({ a: 1, b: f() })',
  'const c = { port: N, n: 1 }, g = ({ n }) => n, f = (s, c) => g(c); return s => ({ a: f(s, c), b: c })',
  'const c = { port: N, n: 1 }, f = ({ n, ...rest }) => rest.port; return s => ({ a: f(c) })',
  'const c = { port: N }, f = c => Object.values(c)[0]; return s => ({ a: f(c) })',
  'const c = { port: N, m() { return this.port } }, f = c => c.m(); return s => ({ a: f(c) })',
  'const c = new (class { port = N; n = 1 })(), f = c => c.n; return s => ({ a: f(c) })',
  'function f() { return arguments[0] } return s => ({ a: f(N) })',
  'const f = (x, y, z) => z; return s => ({ a: f(...[0, 0], N) })',
  'return function f(s) { return s ? { a: f().b } : { b: N } }',
  'const f = (c, n) => n ? f(c.next, n - 1) : c.v, c = { next: { v: N } }; return s => ({ a: f(c, 1) })',
  'return s => { s.a = s.a * 2; s.b ??= N; return s }',
  'return s => { s.b = N; s.a = s.b; return s }',
  'return s => { s.a += N; return s }',
  'return s => { const t = s; t.a = N; return s }',
  'return s => { const t = {}, u = { t }; t.b = N; return { a: u.t.b } }',
  'return s => { let t = {}; t = s; t.a = N; return s }',
  'return s => { const t = {}; [s].forEach(t => { t.a = N }); return s }',
  'return s => { const t = N > 1 ? s : {}; t.a = 5; return s }',
  'return s => { const t = N > 1 ? s : {}; delete t.a; return s }',
  'return s => { N > 1 && s.a++; return s }',
  'return s => { const { b = (s.a = 5) } = { b: N > 1 ? 1 : undefined }; return s }',
  'const f = (s, n) => { s.a = n }; return s => { f(s, N); return s }',
  'const f = s => { s.a = N }; return s => ({ b: f(s), ...s })',
  'return s => { try { BigInt(N / 2) } catch { return {} } return s }',
  'return s => { const f = () => ({ b: N }); return { a: f().b } }',
  'const log = { info: () => N }; return s => { if (N) log.info(N, s); return s }',
  'const log = { info: () => N }; return s => ({ a: log.info() })',
  'const log = { info() {} }; return s => { if (N > 1) log.info(s.a++); return s }',
  'const logger = { warn() {} }, say = t => logger.warn(N, t); return s => { say(N); return s }',
])('N counts exactly if it changes the field `a` in: %s', body => {
  const [one, two] = [1, 2].map(N => (build(body, N) as (state: object) => { a: unknown })({ a: 1 }).a)
  expect(hashOf(body, 1, [['a']]) === hashOf(body, 2, [['a']])).toBe(one === two)
})

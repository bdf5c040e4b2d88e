// The border of an installed package, in each format in which packages come.
import { mkdirSync, mkdtempSync, realpathSync, rmSync, writeFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { afterAll, describe, expect, test } from 'vitest'
import { fingerprintOf } from './fingerprint.ts'

const root = realpathSync(mkdtempSync(join(tmpdir(), 'troupe-packages-')))
afterAll(() => rmSync(root, { recursive: true }))

/** `seed` is a part of the package's state that differs by process. */
const LIBRARY = `
  const state = { seed: Math.random() }
  const inner = x => (state.seed > 1 ? 0 : x)
  const twice = x => inner(x) * 2
  const memoize = f => x => f(inner(x))
  class Amount { static digits = 2; constructor(n) { this.n = n } times(x) { return inner(x) * this.n } }`
const FORMATS = {
  'index.mjs': `${LIBRARY}; export { twice, memoize, Amount }`,
  'index.cjs': `${LIBRARY}; module.exports = { twice, memoize, Amount }`,
  'umd.cjs': `(factory => { module.exports = factory() })(() => { ${LIBRARY}; return { twice, memoize, Amount } })`,
}

describe.each(Object.entries(FORMATS))('a package with %s', (main, library) => {
  function hashOf(code: string, { N = 1, version = '1.0.0', file = 'app.cjs' } = {}): string {
    const folder = mkdtempSync(join(root, 'app-'))
    const files = {
      [`node_modules/@some/library/${main}`]: library,
      'node_modules/@some/library/package.json': JSON.stringify({ name: '@some/library', version, main }),
      'node_modules/app/package.json': JSON.stringify({ name: 'app', version: '1.0.0' }),
      [join(dirname(file), 'helper.cjs')]: `const N = ${N}; exports.helper = x => x * N`,
      [file]: `const { twice, memoize, Amount } = require('@some/library'), { helper } = require('./helper.cjs'); ${code}`,
    }
    for (const [path, text] of Object.entries(files)) {
      mkdirSync(dirname(join(folder, path)), { recursive: true })
      writeFileSync(join(folder, path), text)
    }
    const { hash, gap } = fingerprintOf(createRequire(join(folder, file))(join(folder, file)))
    expect(gap).toBeUndefined()
    return hash
  }

  test.each([
    'module.exports = s => twice(helper(s))',
    'const f = memoize(memoize(helper)); module.exports = s => f(s)',
    'const rate = new Amount(helper(1)); module.exports = s => rate.times(s)',
    'Amount.digits = helper(1); module.exports = s => new Amount(s)',
  ])('counts by its version and by what the application gives it, and not by its state: %s', code => {
    const first = hashOf(code)
    const others = [hashOf(code), hashOf(code, { N: 2 }), hashOf(code, { version: '1.0.1' })]
    expect(others.map(hash => hash === first)).toEqual([true, false, false])
  })

  test('is no part of an application that is installed itself, whose helpers still count', () => {
    const [first, again, other] = [1, 1, 2].map(N =>
      hashOf('module.exports = s => twice(helper(s))', { N, file: 'node_modules/app/main.cjs' }),
    )
    expect([again === first, other === first]).toEqual([true, false])
  })
})

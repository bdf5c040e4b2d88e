import { execFileSync } from 'node:child_process'
import { expect, test } from 'vitest'

test.each([
  ['--no-expose-gc', 'undefined'],
  ['--expose-gc', 'function'],
])('a forced collection adds no global, and keeps a flag that the program has set: %s', (flag, inNewContext) => {
  const program = `import { collectGarbage } from ${JSON.stringify(new URL('collect-garbage.ts', import.meta.url))}
    import { setFlagsFromString } from 'node:v8'
    import { runInNewContext } from 'node:vm'
    setFlagsFromString('${flag}')
    const garbage = new WeakRef({})
    await new Promise(setImmediate)
    collectGarbage()
    console.log(typeof garbage.deref(), typeof gc, runInNewContext('typeof gc'))`
  const output = execFileSync(process.execPath, ['--input-type=module', '--eval', program], { encoding: 'utf8' })
  expect(output).toBe(`undefined undefined ${inNewContext}\n`)
})

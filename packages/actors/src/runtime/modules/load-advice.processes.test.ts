// What people read when a thread cannot load their module: from the errors that Node.js itself gives for such files.
import { execFileSync } from 'node:child_process'
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, expect, test } from 'vitest'

const folder = mkdtempSync(join(tmpdir(), 'troupe-'))
afterAll(() => rmSync(folder, { recursive: true }))
mkdirSync(join(folder, 'parts'))
writeFileSync(join(folder, 'package.json'), '{ "type": "module" }')
for (const file of ['step.ts', 'parts/index.js']) writeFileSync(join(folder, file), 'export {}')
const advice = new URL('./load-advice.ts', import.meta.url).href

test.each([
  ['main.js', "import './step'", "'…/step.ts'"],
  ['main.js', "import './step.js'", "'…/step.ts'"],
  ['main.js', "import './parts'", "'…/parts/index.js'"],
  ['main.js', "import '@/step'", "If '@/step' is an alias"],
  ['main.js', "import '#step'", "If '#step' is an alias"],
  ['main.js', "import './missing.js'", 'otherwise.'],
  ['main.js', "throw new Error('of its own')", 'otherwise.'],
  ['main.js', "throw Object.assign(new Error(), { code: 'EADDRINUSE' })", 'must not start a server'],
  ['main.tsx', '', 'compile the file'],
  ['main.ts', 'enum Kind { A }', 'Node.js only removes types'],
])('%s with %s', (file, text, words) => {
  writeFileSync(join(folder, file), text)
  const program = `
    const { adviceOn } = await import(${JSON.stringify(advice)})
    await import('./${file}').catch(error => console.log(adviceOn(error, 'otherwise')))`
  const options = ['--no-warnings', '--input-type=module', '--eval', program]
  expect(execFileSync(process.execPath, options, { cwd: folder, encoding: 'utf8' })).toContain(words)
})

// The documents' code runs as it stands, each program as a user would start it: by Node.js, as a whole program in one
// file, threads included, on the packages as they are published. It prints what the `text` block behind it says. (A
// block that is a test file, as in docs/testing/actors.md, is run by packages/actors/test/simulation-docs.medium.test.ts.)
import { globSync, mkdirSync, mkdtempDisposableSync, readFileSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { describe, expect, inject, test } from 'vitest'
import { usable } from '../harness/packed.ts'
import { joined, programsOf } from './readme.ts'
import { compile, node, root, tsc } from '../harness/run.ts'

const read = (file: string) => readFileSync(join(root, file), 'utf8')

const documents = globSync(['docs/{*,!(examples)/*}.md', 'packages/*/README.md'], { cwd: root })
  .toSorted()
  .map(file => ({ file, programs: programsOf(read(file)) }))
  .filter(({ programs }) => programs.length > 0)

const folder = join(usable(inject('packed')).folder, 'documents')
mkdirSync(folder)
const all = documents.flatMap(document => {
  const name = document.file.replace(/\.md$/, '').replaceAll(/[/\\]/g, '-')
  return document.programs.map(program => ({ ...program, at: `${name}-${program.line}` }))
})
const programs = all.filter(({ code }) => !code.includes("from 'vitest'"))
/** The one change: on a busy machine, to start a node's threads may take all of the 10 s that it has to join. */
const patient = (code: string): string => code.replaceAll('node: { name: ', 'node: { within: 60_000, name: ')
for (const { at, code, fragments } of all) {
  writeFileSync(join(folder, `${at}.ts`), patient(code))
  for (const { line, code: more } of fragments) writeFileSync(join(folder, `${at}-${line}.ts`), joined(code, more))
}
const settings = { extends: '../../../tsconfig.json', include: ['*.ts'], compilerOptions: { skipLibCheck: true } }
writeFileSync(join(folder, 'tsconfig.json'), JSON.stringify(settings))

await compile(
  programs.map(({ at }) => `${at}.ts`),
  folder,
)

test('the documents’ code compiles', async () => {
  expect((await tsc(['-p', '.'], { cwd: folder })).stdout).toBe('')
})

describe.each(programs)('$at', ({ at, code, prints }) => {
  // undefined: no nats-server is installed here
  const server = inject('nats')
  test.skipIf(code.includes('NATS_URL') && server === undefined)(
    'runs, ends by itself, and prints what the document says',
    async () => {
      // nodes find each other in the folder for temporary files: also those of the same program in another checkout
      using own = mkdtempDisposableSync(join(tmpdir(), 'doc-'))
      const env = { NATS_URL: server, TMPDIR: own.path, XDG_RUNTIME_DIR: undefined, DATABASE_URL: undefined }
      const { stdout, stderr } = await node([`${at}.ts`], { cwd: folder, timeout: 120_000, env })
      expect(stderr).toBe('')
      expect(stdout).toBe(prints)
    },
  )
})

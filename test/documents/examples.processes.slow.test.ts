// The example programs run as they stand, each as a user would start it: by Node.js, as a whole program in one file,
// threads included, on the packages as they are published. Each ends with the comment `prints`, and prints just that.
import { cpSync, globSync, mkdtempDisposableSync, readFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, inject, test } from 'vitest'
import { usable } from '../harness/packed.ts'
import { compile, node, root } from '../harness/run.ts'

const read = (file: string) => readFileSync(join(root, file), 'utf8')

/** What an example says that it prints. */
function printed(source: string): string | undefined {
  return /\n\/\* prints\n([^]*?)\*\/\n$/.exec(source)?.[1]
}

const place = usable(inject('packed')).folder
cpSync(join(root, 'docs/examples'), join(place, 'docs/examples'), { recursive: true })
const examples = globSync(['docs/examples/{,http/}*.ts', 'docs/examples/tour/[1-9]*.ts'], { cwd: root }).toSorted()

await compile(examples, place)

test('there are examples', () => expect(examples.length).toBeGreaterThan(2))

test.each(examples)('%s prints what it says', async file => {
  const expected = printed(read(file))
  expect(expected, 'ends with /* prints … */').toBeDefined()
  // nodes find each other in the folder for temporary files: also those of the same program in another checkout
  using own = mkdtempDisposableSync(join(tmpdir(), 'doc-'))
  const env = { TMPDIR: own.path, XDG_RUNTIME_DIR: undefined }
  const { stdout, stderr } = await node([file], { cwd: place, timeout: 120_000, env })
  expect(stderr).toBe('')
  expect(stdout).toBe(expected)
})

test('the comment is told apart from what only looks like it', () => {
  expect(printed("console.log('a')\n\n/* prints\na\nb\n*/\n")).toBe('a\nb\n')
  expect(printed("/* prints\na\n*/\nconsole.log('a')\n")).toBeUndefined()
})

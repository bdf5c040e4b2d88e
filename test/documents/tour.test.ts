// The tour shows the files of docs/examples/tour as they are. examples.processes.slow.test.ts runs them.
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { root } from '../harness/run.ts'

const read = (file: string): string => readFileSync(join(root, file), 'utf8')
const tour = read('docs/start/tour.md')
const files = readdirSync(join(root, 'docs/examples/tour'))

test.each(files)('the tour shows %s, and what it prints', file => {
  const [code, prints] = read(`docs/examples/tour/${file}`).split(/\n\/\* prints\n([^]*)\*\/\n$/)
  const output = prints === undefined ? '' : `\n\`\`\`text\n${prints}\`\`\`\n`
  expect(tour).toContain(`\`\`\`typescript\n// ${file}\n${code}\`\`\`\n${output}`)
})

test('the tour has no other code', () => expect(tour.match(/^```typescript$/gm)).toHaveLength(files.length))

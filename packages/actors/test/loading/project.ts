// A small application outside the checkout, with Troupe's packages linked into it.
import { mkdirSync, mkdtempSync, realpathSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { onTestFinished } from 'vitest'
import { node, root, type Said } from '../../../../test/harness/run.ts'

const IMPORTS = `import { behavior, createSystem, goroutine, offload, sharedSystem, thread } from '@troupe/actors'; import { sharded } from '@troupe/ring'`

/** The source of a behavior whose handler `get` returns the given expression. */
export const defining = (name: string, reply: string, meta = 'import.meta'): string =>
  `export const ${name} = behavior(${meta}, { name: '${name}', state: () => 0, handlers: { get: async () => ${reply} } })`

/** Writes the files, in which `TROUPE` stands for the usual imports. Returns their folder. */
export function project(files: Record<string, string>): string {
  const folder = realpathSync(mkdtempSync(join(tmpdir(), 'troupe-loading-')))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  mkdirSync(join(folder, 'node_modules'))
  for (const name of ['@troupe', 'vitest'])
    symlinkSync(join(root, 'node_modules', name), join(folder, 'node_modules', name))
  symlinkSync(join(realpathSync(join(root, 'node_modules/vitest')), '../vite'), join(folder, 'node_modules/vite'))
  for (const [path, text] of Object.entries({ 'package.json': '{ "type": "module" }', ...files })) {
    mkdirSync(dirname(join(folder, path)), { recursive: true })
    writeFileSync(join(folder, path), text.replace('TROUPE', IMPORTS))
  }
  return folder
}

/** Runs Node.js in a project. What it prints has paths from that folder. */
export async function runIn(cwd: string, ...args: string[]): Promise<Said> {
  const { stdout, stderr } = await node(args, { cwd, env: { NODE_OPTIONS: process.env['NODE_OPTIONS'] } })
  return { stdout: stdout.replaceAll(`${cwd}/`, '').trim(), stderr: stderr.replaceAll(`${cwd}/`, '') }
}

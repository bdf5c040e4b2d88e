// Adds the packed packages to the applications of projects/, as docs/start/existing-application.md says, and runs them.
// Each has what its framework's generator writes, less what no check needs, and the code of the guide and of shop.ts.
//
//   node test/applications/main.ts                       all of them, in each mode
//   node test/applications/main.ts express next/webpack  those projects or modes
//   … --in FOLDER                                        keeps the installations there, for the next run
//   … --in FOLDER --installed                            neither packs nor installs
import { mkdirSync, mkdtempSync, realpathSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { basename, dirname, join, resolve } from 'node:path'
import { parseArgs } from 'node:util'
import { pack } from '../harness/packed.ts'
import { pnpm, run } from '../harness/run.ts'
import { check } from './check.ts'
import type { Mode, Project } from './project.ts'
import { adonis } from './projects/adonis.ts'
import { express } from './projects/express.ts'
import { nest11, nest12 } from './projects/nest.ts'
import { next, workspace } from './projects/next.ts'
import { nuxt, tanstack } from './projects/nitro.ts'
import { reactRouter, sveltekit, sveltekit2 } from './projects/vite.ts'

const INSTALL_TIMEOUT_MS = 600_000
const projects = [express, nest11, nest12, adonis, next, workspace, sveltekit2, sveltekit, reactRouter, nuxt, tanstack]

const { values: flags, positionals: names } = parseArgs({
  allowPositionals: true,
  options: { in: { type: 'string' }, installed: { type: 'boolean' } },
})
const namesOf = (project: Project, mode: Mode): string[] => [project.name, `${project.name}/${mode.name}`]
const known = new Set(projects.flatMap(project => project.modes.flatMap(mode => namesOf(project, mode))))
if (names.some(name => !known.has(name))) throw new Error(`choose among ${[...known].join(', ')}`)

const parent = resolve(flags.in ?? realpathSync(mkdtempSync(join(tmpdir(), 'troupe-applications-'))))
// A new address makes package managers install the new tarballs.
const tarballs = join(parent, `tarballs-${Date.now()}`)

async function setUp({ name, files, usesPnpm }: Project): Promise<string> {
  const cwd = join(parent, name)
  for (const [path, content] of Object.entries(files)) {
    const text = typeof content === 'string' ? content : JSON.stringify(content, null, 2)
    mkdirSync(dirname(join(cwd, path)), { recursive: true })
    writeFileSync(join(cwd, path), text.replaceAll('$TROUPE', `file:${tarballs}`))
  }
  if (flags.installed) return cwd
  const options = { cwd, timeout: INSTALL_TIMEOUT_MS }
  if (usesPnpm) await pnpm(['install', '--no-frozen-lockfile'], options)
  else await run('npm', ['install', '--no-audit', '--no-fund', '--prefer-offline', '--ignore-scripts'], options)
  return cwd
}

for (const tarball of flags.installed ? [] : await pack(tarballs))
  renameSync(tarball, join(tarballs, `${basename(tarball).split('-')[1]}.tgz`))
let [passed, failed] = [0, 0]
for (const project of projects) {
  let folder: Promise<string> | undefined
  for (const mode of project.modes) {
    if (names.length > 0 && !namesOf(project, mode).some(name => names.includes(name))) continue
    try {
      await check(project, mode, await (folder ??= setUp(project)))
      console.log(`✓ ${project.name}/${mode.name}`)
      passed++
    } catch (error) {
      console.log(`✗ ${project.name}/${mode.name}\n${String(error)}`)
      failed++
    }
  }
}
if (failed === 0 && flags.in === undefined) rmSync(parent, { recursive: true, force: true })
else console.log(`the projects are in ${parent}`)
console.log(`${passed} passed, ${failed} failed`)
process.exitCode = failed === 0 ? 0 : 1

// `pnpm test:published [FILE…]`: the tests, on what is published. Builds and packs the packages, and runs Vitest in a
// copy of this workspace where each is installed from its tarball, as a user has it, so every process and thread that a
// test starts gets it too.
//
// What imports a package's source files stays behind, as it would bring a second copy of the modules: unit tests, and
// whatever looks inside. So do the tests of the workspace itself.
import { spawnSync } from 'node:child_process'
import { cpSync, globSync, mkdtempSync, realpathSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, relative } from 'node:path'
import { insiders, outsiders } from '../harness/built.ts'
import { linkDependencies } from '../harness/copied-workspace.ts'
import { pack, unpack } from '../harness/packed.ts'
import { root } from '../harness/run.ts'

const OF_THE_WORKSPACE = globSync(
  [
    'test/{repository,documents}/{house,names,readme-commands,require,reference,tiers}.*test.ts',
    'test/{repository,documents}/{package,examples,readme,documents}.*test.ts', // these pack the packages themselves
    'test/oracle/*.test.ts',
    'packages/actors/test/http/oldest-ws.*test.ts',
  ],
  { cwd: root },
)
const place = realpathSync(mkdtempSync(join(tmpdir(), 'troupe-published-')))

try {
  await unpack(await pack(place), place)
  // without their package.json, what lies in packages/ is no package, and finds the installed one by its name
  const left = /(^|\/)(node_modules|dist|\.git|packages\/\w+\/package\.json)$/
  cpSync(root, place, { recursive: true, filter: path => !left.test(relative(root, path)) })
  linkDependencies(place)
  const behind = [...new Set([...OF_THE_WORKSPACE, ...insiders])]
  for (const file of behind) rmSync(join(place, file))
  console.log(
    `${outsiders.length - OF_THE_WORKSPACE.length} files of tests run on what is published, ${insiders.length} look inside`,
  )
  const vitest = join(place, 'node_modules/vitest/vitest.mjs')
  const { status } = spawnSync(process.execPath, [vitest, 'run', ...process.argv.slice(2)], {
    cwd: place,
    stdio: 'inherit',
  })
  process.exitCode = status ?? 1
} finally {
  rmSync(place, { recursive: true, force: true })
}

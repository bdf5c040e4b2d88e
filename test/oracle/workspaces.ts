// Puts the programs of a release on the built packages of some commit, in a temporary folder.
//
// Invariant: both sides of a comparison have the same programs and the same dependencies. Only Troupe's packages differ,
// and the changelog's upgrade steps for this working tree.
import { cpSync, globSync, mkdirSync, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { linkDependencies } from '../harness/copied-workspace.ts'
import { node, root, run } from '../harness/run.ts'
import { extract, PREVIOUS } from '../mixed/releases.ts'

/** The programs that are newer than some releases, and so come from this working tree. */
const OF_THIS_TREE = [
  'test/oracle/programs',
  'bench/each-work.ts',
  'test/overload/workloads.ts',
  'test/overload/workload-queues.ts',
]

/** The upgrade steps that the programs of the last release need. */
const UPGRADE_STEPS = [
  ['bench/peers/troupe-events.ts', "name: 'bench', over", 'expect: 1'],
  ['bench/peers/troupe-processes.ts', 'over: nats({ servers: await natsServer() })', 'expect: 1'],
  ['bench/programs/stateful/chat.troupe.ts', 'allow: user', 'allKeys: true'],
  ['docs/examples/http/chat.ts', "name === 'ann')", 'allKeys: true'],
] as const

/** Returns the folder with the programs. Without `packages`, they run on this working tree. */
export async function createWorkspace(folder: string, programs: string, packages: string | undefined): Promise<string> {
  const [source, workspace] = [join(folder, 'source'), join(folder, 'workspace')]
  await (packages === undefined ? copyWorkingTree(source) : extract(source, packages))
  linkDependencies(source)
  await node(['build.ts', '--no-declarations'], { cwd: source, timeout: 300_000 })

  await extract(workspace, programs)
  for (const path of OF_THIS_TREE) cpSync(join(root, path), join(workspace, path), { recursive: true })
  if (packages === undefined && programs.startsWith(PREVIOUS)) applyUpgradeSteps(workspace)
  // Without its manifest, a folder in packages/ is no package, and imports find the installed one by its name.
  for (const manifest of globSync('packages/*/package.json', { cwd: workspace })) rmSync(join(workspace, manifest))
  linkDependencies(workspace)
  // The benchmarks of whole programs take the installed files as their input.
  symlinkSync(join(root, 'node_modules/.pnpm'), join(workspace, 'node_modules/.pnpm'))
  for (const name of readdirSync(join(source, 'packages')))
    install(join(source, 'packages', name), join(workspace, 'node_modules/@troupe', name))
  return workspace
}

function applyUpgradeSteps(workspace: string): void {
  for (const [path, options, addedOption] of UPGRADE_STEPS) {
    const file = join(workspace, path)
    writeFileSync(file, readFileSync(file, 'utf8').replace(options, `${options}, ${addedOption}`))
  }
}

/** The build runs on a copy, as tests may be running on what is built here. */
async function copyWorkingTree(folder: string): Promise<void> {
  const listed = ['ls-files', '--cached', '--others', '--exclude-standard', '-z']
  const [all, deleted] = await Promise.all(
    [listed, ['ls-files', '--deleted', '-z']].map(async args =>
      (await run('git', args, { cwd: root })).stdout.split('\0'),
    ),
  )
  for (const file of all!) if (!deleted!.includes(file)) cpSync(join(root, file), join(folder, file))
}

function install(built: string, folder: string): void {
  const { publishConfig, ...manifest } = JSON.parse(readFileSync(join(built, 'package.json'), 'utf8'))
  mkdirSync(folder, { recursive: true })
  cpSync(join(built, 'dist'), join(folder, 'dist'), { recursive: true })
  writeFileSync(join(folder, 'package.json'), JSON.stringify({ ...manifest, ...publishConfig }))
}

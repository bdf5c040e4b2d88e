// Makes a copy of a workspace use the dependencies that are installed here, and Troupe's packages as a user has them.
import { globSync, mkdirSync, symlinkSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { root } from './run.ts'

/** Gives each folder of the copy what the workspace has installed there, but for our own packages. */
export function linkDependencies(copy: string): void {
  for (const folder of ['.', 'bench', 'test/openapi', ...globSync('{apps,packages}/*', { cwd: root })]) {
    for (const name of globSync('{.bin,[!.@]*,@*/*}', { cwd: join(root, folder, 'node_modules') })) {
      if (name.startsWith('@troupe/')) continue
      const path = join(copy, folder, 'node_modules', name)
      mkdirSync(dirname(path), { recursive: true })
      symlinkSync(join(root, folder, 'node_modules', name), path)
    }
  }
}

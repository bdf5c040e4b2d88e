// Refuses the versions of Nitro with which a build cannot work.
import { join, resolve } from 'node:path'
import { foldersAbove, manifestIn } from '../runtime/modules/application-files.ts'

/** Throws for the first releases of Nitro 3. They bundle Troupe, and allow a framework no second entry chunk. */
export function assertNitroIsSupported(root: string = '.'): void {
  const installed = foldersAbove(resolve(root, 'package.json')).map(above =>
    manifestIn(join(above, 'node_modules/nitro')),
  )
  const version = installed.find(manifest => manifest !== undefined)?.version ?? ''
  if (/^3\.0\.(0|1-alpha\.0)\b/.test(version))
    throw new Error(`Troupe cannot build with Nitro ${version}. Install nitro@3.0.261103-rc or a later version`)
}

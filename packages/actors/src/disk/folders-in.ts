// Lists what a host has stored under one folder, such as the groups that the program has not opened.
import { existsSync, readdirSync } from 'node:fs'
import { join } from 'node:path'
import { simulatedFolders } from './simulated-folders.ts'

/** Returns true if there is, or was, a store in this folder. */
export function hasStoreFolder(path: string): boolean {
  return simulatedFolders.at(path)?.paths.includes(path) ?? existsSync(path)
}

/** Returns the paths of the folders in `parent`, which need not exist. Links count as folders. */
export function foldersIn(parent: string): string[] {
  const simulated = simulatedFolders.at(parent)
  if (simulated !== undefined) return simulated.paths.filter(path => path.startsWith(`${parent}/`))
  const entries = existsSync(parent) ? readdirSync(parent, { withFileTypes: true }) : []
  return entries.filter(entry => !entry.isFile()).map(({ name }) => join(parent, name))
}

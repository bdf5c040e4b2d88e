// Lists what a host has stored under one folder, such as the groups that the program has not opened.
import { existsSync, readdirSync } from 'node:fs'
import { join } from 'node:path'

/** Returns the paths of the folders in `parent`, which need not exist. Links count as folders. */
export function foldersIn(parent: string): string[] {
  const entries = existsSync(parent) ? readdirSync(parent, { withFileTypes: true }) : []
  return entries.filter(entry => !entry.isFile()).map(({ name }) => join(parent, name))
}

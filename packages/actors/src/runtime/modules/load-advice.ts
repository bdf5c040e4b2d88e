// Builds advice for a module that loads on the first thread but fails on a worker thread. There Node.js resolves
// imports without the bundler, test runner or compiler that started the program.
//
// Invariant: the advice consists of whole sentences, and names the change to make as far as the error reveals it.
import { existsSync, statSync } from 'node:fs'
import { basename } from 'node:path'
import { fileURLToPath } from 'node:url'

const EXTENSIONS = ['.ts', '.js', '.mts', '.mjs', '.cts', '.cjs', '.tsx', '.jsx']

/** Returns advice on a failed import. `otherwise` is the remedy to suggest if the error is not recognized. */
export function adviceOn(error: unknown, otherwise: string): string {
  const { code, url, message = '' } = (error ?? {}) as { code?: unknown; url?: unknown; message?: string }
  switch (code) {
    case 'ERR_MODULE_NOT_FOUND':
    case 'ERR_PACKAGE_IMPORT_NOT_DEFINED':
    case 'ERR_UNSUPPORTED_DIR_IMPORT': {
      const intended =
        typeof url === 'string' && url.startsWith('file:') ? findIntendedFile(fileURLToPath(url)) : undefined
      if (intended !== undefined)
        return `Write the import with the name of the file, '…/${intended}': Node.js adds no extension.`
      const name = /^(?:Cannot find package '|Package import specifier ")(.+?)['"]/.exec(message)?.[1]
      if (name === undefined) break
      return `If '${name}' is an alias, import the file by its relative path and extension, or by an alias that Node.js knows too ("imports" in package.json).`
    }
    case 'ERR_UNKNOWN_FILE_EXTENSION':
      return 'Node.js loads TypeScript from 22.18 on, but no .tsx or .jsx: compile the file, or start the program with `node --import tsx`.'
    case 'ERR_UNSUPPORTED_TYPESCRIPT_SYNTAX':
      return 'Node.js only removes types: compile the file, or start the program with `node --import tsx`.'
  }
  if (error instanceof SyntaxError && /import statement outside|Unexpected token 'export'/.test(message)) {
    return 'Other threads have only the compiler that Node.js itself was told of: start the program with `node --import tsx`, or `node --require ts-node/register`.'
  }
  return `A test file or a bundle cannot be loaded by Node.js itself: ${otherwise}.`
}

/**
 * Returns the file that a bundler would resolve `path` to: with an extension added or replaced, or a folder's index.
 */
function findIntendedFile(path: string): string | undefined {
  const bare = path.replace(/\.[cm]?jsx?$/, '')
  const beside = EXTENSIONS.find(extension => isFile(bare + extension))
  if (beside !== undefined) return basename(bare) + beside
  const index = EXTENSIONS.find(extension => isFile(`${path}/index${extension}`))
  return index === undefined ? undefined : `${basename(path)}/index${index}`
}

function isFile(path: string): boolean {
  return existsSync(path) && statSync(path).isFile()
}

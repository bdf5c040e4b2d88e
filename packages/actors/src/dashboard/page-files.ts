// Provides the files of the dashboard's page, whose source is packages/actors/page.
//
// Invariants:
// - The published package reads them from one file that build.ts has made.
// - When Node.js runs the sources, another process bundles them, so no bundler is loaded into the system.
import { readFile } from 'node:fs/promises'
import { extname } from 'node:path'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'

export interface PageFile {
  /** The value of the `content-type` header. */
  readonly type: string
  readonly body: string
}

const MAX_BUNDLE_BYTES = 16 * 1024 * 1024
const MEDIA_TYPES: Readonly<Record<string, string>> = {
  '.html': 'text/html',
  '.js': 'text/javascript',
  '.css': 'text/css',
  '.txt': 'text/plain',
}

/** The files by their paths below the dashboard's address. The page itself has the empty path. */
export async function pageFiles(): Promise<ReadonlyMap<string, PageFile>> {
  const json = import.meta.url.endsWith('.ts')
    ? await bundle()
    : await readFile(new URL('./dashboard-page.json', import.meta.url), 'utf8')
  const files = Object.entries(JSON.parse(json) as Record<string, string>)
  return new Map(
    files.map(([name, body]) => [
      name === 'index.html' ? '' : name,
      { type: `${MEDIA_TYPES[extname(name)]}; charset=utf-8`, body },
    ]),
  )
}

async function bundle(): Promise<string> {
  const { execFile } = await import('node:child_process')
  const script = fileURLToPath(import.meta.resolve('../../page/bundle.ts'))
  const { stdout } = await promisify(execFile)(process.execPath, [script], { maxBuffer: MAX_BUNDLE_BYTES })
  return stdout
}

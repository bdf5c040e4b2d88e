// Bundles the dashboard's page, and prints its files as one JSON object: name → text. build.ts publishes that object.
// When Node.js runs the sources, src/dashboard/page-files.ts runs this script at the first request.
//
// Invariants: the files name no other host, and each library in them has its licence in licenses.txt.
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { rolldown } from 'rolldown'

const FONT = '@fontsource-variable/inter'
const STYLES = ['theme', 'layout', 'controls', 'table', 'figures']

const folderOf = (library: string): string =>
  fileURLToPath(new URL('.', import.meta.resolve(`${library}/package.json`)))
const read = (...path: string[]): string => readFileSync(join(...path), 'utf8')

async function script(): Promise<{ code: string; libraries: string[] }> {
  const bundle = await rolldown({ cwd: import.meta.dirname, input: 'main.tsx', platform: 'browser' })
  const { output } = await bundle.generate({ minify: true, comments: false, codeSplitting: false })
  const libraries = output[0].moduleIds.flatMap(id => /.*[\\/]node_modules[\\/]([^\\/]+)/.exec(id)?.[1] ?? [])
  return { code: `/*! Contains libraries of others: see licenses.txt */\n${output[0].code}`, libraries }
}

function styles(): string {
  const font = readFileSync(join(folderOf(FONT), 'files/inter-latin-wght-normal.woff2'), 'base64')
  return [
    `@font-face { font-family: Inter; font-weight: 100 900; src: url(data:font/woff2;base64,${font}) }`,
    read(folderOf('uplot'), 'dist/uPlot.min.css'),
    ...STYLES.map(name => read(import.meta.dirname, 'styles', `${name}.css`)),
  ].join('\n')
}

function licenceOf(library: string): string {
  const folder = folderOf(library)
  const { version, license } = JSON.parse(read(folder, 'package.json')) as { version: string; license: string }
  return `The dashboard's page contains ${library} ${version} (${license}):\n\n${read(folder, 'LICENSE').trim()}\n`
}

const { code, libraries } = await script()
const files = {
  'index.html': read(import.meta.dirname, 'index.html'),
  'page.js': code,
  'page.css': styles(),
  'licenses.txt': [...new Set([...libraries, FONT])].map(licenceOf).join('\n'),
}
process.stdout.write(JSON.stringify(files))

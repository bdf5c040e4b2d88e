// `node test/wire/pin.ts` writes released.json from this working tree. Run it when you release, and at no other time:
// the file says what nodes of the last release send, store and expect.
//
// Some messages depend on timing. The file gets only the shapes that every one of several runs has shown.
import { writeFileSync } from 'node:fs'
import { covers, recordShapes, type Shape } from './cluster.ts'
import { type Tables, tables } from './tables.ts'

export interface Released extends Tables {
  /** Each is the fields of a `Shape`, with spaces between them. */
  readonly shapes: readonly string[]
}

const RUNS = 4

const runs: Shape[][] = []
while (runs.length < RUNS) runs.push(await recordShapes())
const constant = runs.flat().filter(shape => runs.every(run => covers(run, shape)))
const shapes = [...new Set(constant.map(shape => shape.join(' ')))].toSorted()
const released: Released = { ...tables(), shapes }
writeFileSync(new URL('released.json', import.meta.url), `${JSON.stringify(released, undefined, 2)}\n`)

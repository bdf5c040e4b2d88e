// `node test/wire/pin.ts` writes released.json from this working tree. Run it when you release, and at no other time:
// the file says what nodes of the last release send, store and expect.
//
// Some messages depend on timing. So `shapes` has only those that every one of several runs has shown.
import { writeFileSync } from 'node:fs'
import { covers, recordShapes, type Shape } from './cluster.ts'
import { type Tables, tables } from './tables.ts'

export interface Released extends Tables {
  /** Each is the fields of a `Shape`, with spaces between them. */
  readonly shapes: readonly string[]
  /** The shapes that only some runs have shown. */
  readonly occasional: readonly string[]
}

const RUNS = 4

const runs: Shape[][] = []
while (runs.length < RUNS) runs.push(await recordShapes())
const isConstant = (shape: Shape): boolean => runs.every(run => covers(run, shape))
const listed = (shapes: Shape[]): string[] => [...new Set(shapes.map(shape => shape.join(' ')))].toSorted()
const released: Released = {
  ...tables(),
  shapes: listed(runs.flat().filter(isConstant)),
  occasional: listed(runs.flat().filter(shape => !isConstant(shape))),
}
writeFileSync(new URL('released.json', import.meta.url), `${JSON.stringify(released, undefined, 2)}\n`)

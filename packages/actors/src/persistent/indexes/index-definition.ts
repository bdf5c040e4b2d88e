// Names the code that computes a group's fields, with all that it uses. store/README.md, "Indexes", has the reasons.
//
// Invariant: equal definitions give equal fields for each stored state, within the limits of fingerprint/README.md.
import { fingerprintOf } from '../../fingerprint/fingerprint.ts'
import type { JsonText } from '../../store/contract.ts'

/** The codec of a stored instance, and the property that holds it, or a list of them. */
const STORED_CODEC = /(?:"([^"]*)":\[*)?\{"\$codec":\["([^"]*)"/g
const MAX_NAMED_VARIABLES = 10
const RAISE_VERSION = 'Raise `version` with each such change, or queries may find outdated fields'

export interface IndexCode {
  /** What counts besides the code, such as its version. */
  readonly label: string
  readonly index?: unknown
  /** What a stored state passes before `index` gets it, by the names of the options. */
  readonly migration?: Readonly<Record<string, unknown>>
}

export interface IndexDefinition {
  /** Starts with the definition of the same code without an init. */
  readonly definition: string
  /** Some of the outside variables that count. */
  readonly variables: readonly string[]
  /** Warnings of changes that the definition would not show. */
  readonly gaps: readonly string[]
  /** The same for the classes in a stored value. */
  gapsIn(stored: JsonText): string[]
}

export function defineIndex({ label, index, migration = {} }: IndexCode, init?: unknown): IndexDefinition {
  const parts = Object.entries({ index, ...migration })
    .filter(([, code]) => code !== undefined)
    .map(([name, code]) => ({ name, ...fingerprintOf(code, { skipsRandom: name !== 'index' }) }))
  const ofCode = shortHash([label, ...parts.map(({ name, hash }) => `${name} ${hash}`)].join())
  const mayRead = (property: string | undefined): boolean =>
    index !== undefined && (property === undefined || parts[0]!.words.has(property))
  return {
    definition: init === undefined ? ofCode : `${ofCode}.${shortHash(fingerprintOf(init, { sortsKeys: true }).hash)}`,
    variables: [...new Set(parts.flatMap(({ variables }) => [...variables]))].slice(0, MAX_NAMED_VARIABLES),
    gaps: parts
      .filter(({ gap }) => gap !== undefined)
      .map(
        ({ name, gap }) => `its index cannot follow each change in what \`${name}\` uses, as ${gap}. ${RAISE_VERSION}`,
      ),
    gapsIn: stored =>
      [...stored.matchAll(STORED_CODEC)]
        .filter(([, property, codec]) => mayRead(property) && !parts.some(({ codecs }) => codecs.has(codec!)))
        .map(
          ([, , codec]) =>
            `its index cannot follow changes in the class of the codec '${codec}'. Name that class in \`index\`, as with instanceof`,
        ),
  }
}

/** FNV-1a of 64 bits. Each commit carries the definition, and all releases share that of a workflow without `index`. */
function shortHash(text: string): string {
  let hash = 0xcbf29ce484222325n
  for (const char of text) hash = BigInt.asUintN(64, (hash ^ BigInt(char.codePointAt(0)!)) * 0x100000001b3n)
  return hash.toString(36)
}

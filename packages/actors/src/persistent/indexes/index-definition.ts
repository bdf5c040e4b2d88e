// Names the code that computes a group's fields, with all that it uses. store/README.md, "Indexes", has the reasons.
//
// Invariant: equal definitions give equal fields for each stored state, within the limits of fingerprint/README.md.
import type { Schema } from '../../api/takes.ts'
import { ALL, type Demand } from '../../fingerprint/data-flow.ts'
import { type Fingerprint, fingerprintOf } from '../../fingerprint/fingerprint.ts'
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
  readonly migration?: Readonly<Partial<Record<'state' | 'upgrade' | 'snapshot' | 'restore' | 'schema', unknown>>>
}

export interface IndexDefinition {
  /** Starts with the definition of the same code without an init. */
  readonly definition: string
  /** Some of the outside variables that count. */
  readonly variables: readonly string[]
  /** The names of the options in `migration` that may give an indexed field another value each time. */
  readonly varying: readonly string[]
  /** Warnings of changes that the definition would not show. */
  readonly gaps: readonly string[]
  /** The same for the classes in a stored value. */
  gapsIn(stored: JsonText): string[]
}

export function defineIndex({ label, index, migration = {} }: IndexCode, init?: unknown): IndexDefinition {
  const parts: (Fingerprint & { readonly name: string })[] = []
  /** Returns what the code needs of its argument. */
  const add = (name: string, code: unknown, demand: Demand): Demand => {
    if (code === undefined) return demand
    parts.push({ name, ...fingerprintOf(code, { skipsRandom: name !== 'index', demand, home: index }) })
    return parts.at(-1)!.argument
  }
  // A stored state passes these in the opposite order.
  const ofIndex = add('index', index, ALL)
  const ofRestore = add('restore', migration.restore, ofIndex)
  add('schema', migration.schema, ALL)
  const ofState = [...ofIndex, ...add('snapshot', migration.snapshot, demandOfSchema(migration.schema, ofRestore))]
  add('upgrade', migration.upgrade, ofState)
  const ofInit = add('state', migration.state, ofState)
  const countsInit = init !== undefined && ofInit.length > 0
  const varying = parts.filter(({ name, varies }) => varies && name !== 'index').map(({ name }) => name)
  // Release 0.4.0 indexes varying defaults without storing them, so its fields for the same code must not be trusted.
  const ofCode = shortHash([label, ...parts.map(({ name, hash }) => `${name} ${hash}`), ...varying].join())
  const mayRead = (property: string | undefined): boolean =>
    index !== undefined && (property === undefined || parts[0]!.words.has(property))
  return {
    definition: countsInit
      ? `${ofCode}.${shortHash(fingerprintOf(init, { sortsKeys: true, demand: ofInit }).hash)}`
      : ofCode,
    variables: [...new Set(parts.flatMap(({ variables }) => [...variables]))].slice(0, MAX_NAMED_VARIABLES),
    varying,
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

/** A plain object of Zod or Valibot treats each field by itself. Any other schema may derive one from the others. */
function demandOfSchema(schema: unknown, result: Demand): Demand {
  if (schema === undefined) return result
  const rules: { type?: unknown; checks?: unknown[]; pipe?: unknown; fallback?: unknown } =
    (schema as { _zod?: { def: object } })._zod?.def ?? (schema as object)
  const isPlain =
    /^(loose_|strict_)?object$/.test(String(rules.type)) && !rules.checks?.length && !rules.pipe && !rules.fallback
  return isPlain && /^(zod|valibot)$/.test((schema as Schema)['~standard'].vendor)
    ? result.map(path => path.slice(0, 1))
    : ALL
}

/** FNV-1a of 64 bits. Each commit carries the definition, and all releases share that of a workflow without `index`. */
function shortHash(text: string): string {
  let hash = 0xcbf29ce484222325n
  for (const char of text) hash = BigInt.asUintN(64, (hash ^ BigInt(char.codePointAt(0)!)) * 0x100000001b3n)
  return hash.toString(36)
}

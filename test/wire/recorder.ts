// Loaded with `--import` into each thread of a node. Records the shape of every object that the node exchanges with
// other nodes or stores: its property names, and the values of those that say which kind of object it is.
//
// The recorder sits in msgpackr, in JSON.parse and in `WireCodec.pack`, which gives msgpackr no objects. It appends each
// new shape to the file WIRE_SHAPES at once, because the node may be killed.
import { appendFileSync } from 'node:fs'
import { registerHooks, syncBuiltinESMExports } from 'node:module'
import threads, { type WorkerOptions } from 'node:worker_threads'
import * as msgpackr from 'msgpackr'

/** Properties whose values are names too. */
const TAGS = new Set(['kind', 'do', 'type', 'role', 'state'])
/** A name in the source. Other keys are data, such as the ids of nodes. */
const NAME = /^[A-Za-z]+$/
/** The first byte of a value that was packed for another node. Such values also travel inside other values. */
const WIRE_DIALECT = 0xc1

const file = process.env['WIRE_SHAPES']!
const recorded = new Set<string>()
const decoder = new msgpackr.Unpackr({ useRecords: false })

function record(value: unknown): void {
  if (typeof value !== 'object' || value === null) return
  if (value instanceof Uint8Array) return recordPacked(value)
  if (Array.isArray(value)) return value.forEach(record)
  const entries: [string, unknown][] = value instanceof Map ? [...value] : Object.entries(value)
  const fields = entries
    .filter(([key]) => NAME.test(key))
    .map(([key, field]) => (TAGS.has(key) && typeof field === 'string' && NAME.test(field) ? `${key}=${field}` : key))
  const shape = fields.toSorted().join(' ')
  if (shape !== '' && !recorded.has(shape)) appendFileSync(file, `${shape}\n`)
  recorded.add(shape)
  for (const [, field] of entries) record(field)
}

function recordPacked(bytes: Uint8Array): void {
  if (bytes[0] !== WIRE_DIALECT) return
  let value: unknown
  try {
    value = decoder.unpack(Uint8Array.from(bytes.subarray(1)))
  } catch {
    return // other bytes that happen to begin alike, such as a key
  }
  record(value)
}

/** Only the threads of one process share record definitions. What is packed without them leaves the process. */
const leavesProcess = (options: msgpackr.Options): boolean => options.useRecords === false

/** Replaces msgpackr's class in Troupe's sources. */
export class Packr extends msgpackr.Packr {
  constructor(options: msgpackr.Options) {
    super(options)
    if (!leavesProcess(options)) return
    const pack = this.pack.bind(this)
    this.pack = (value: unknown, mode?: number) => (record(value), pack(value, mode))
  }
}
/** Replaces msgpackr's class in Troupe's sources. */
export class Unpackr extends msgpackr.Unpackr {
  constructor(options: msgpackr.Options) {
    super(options)
    if (!leavesProcess(options)) return
    const unpack = this.unpack.bind(this)
    this.unpack = (...args: Parameters<typeof unpack>) => {
      const value: unknown = unpack(...args)
      record(value)
      return value
    }
  }
}
export * from 'msgpackr'

registerHooks({
  resolve: (specifier, context, next) =>
    next(specifier === 'msgpackr/pack' && context.parentURL?.includes('/src/') ? import.meta.url : specifier, context),
})

// Not awaited: the codec imports this file in place of msgpackr, so each would wait for the other.
void import('../../packages/actors/test/fixtures/wire-codec.ts').then(({ WireCodec: { prototype } }) => {
  const pack = Reflect.get(prototype, 'pack')
  prototype.pack = function (value) {
    const packed = pack.call(this, value)
    recordPacked(packed.bytes.subarray(packed.start, packed.end))
    return packed
  }
})

const parse = JSON.parse
JSON.parse = (text, reviver) => {
  const value: unknown = parse(text, reviver)
  const caller = new Error().stack?.split('\n')[2] ?? ''
  if (/\/src\/runtime\/(hub|codec)\//.test(caller)) record(value)
  return value
}

// The hub is started without the options and variables of its process.
threads.Worker = class extends threads.Worker {
  constructor(url: string | URL, options: WorkerOptions = {}) {
    const env = typeof options.env === 'object' ? { ...options.env, WIRE_SHAPES: file } : options.env
    super(url, {
      ...options,
      ...(env && { env }),
      execArgv: [...(options.execArgv ?? []), '--import', import.meta.url],
    })
  }
}
syncBuiltinESMExports()

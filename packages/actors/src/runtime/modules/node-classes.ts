// Recognizes the classes of Node's own modules, which keep their content under symbols, in private fields or outside
// the heap. `asPlain` refuses them, as they would arrive empty.

/** Node's modules whose classes would arrive empty. Those of other modules extend EventEmitter, or are plain data. */
const MODULES_WITH_OPAQUE_CLASSES = ['events', 'crypto', 'net', 'string_decoder', 'util', 'vm', 'async_hooks']

/** True for the prototype of a class with this name that one of Node's `MODULES_WITH_OPAQUE_CLASSES` exports. */
export function isNodeClass(name: string, prototype: object): boolean {
  return MODULES_WITH_OPAQUE_CLASSES.some(module => {
    const exports = process.getBuiltinModule(`node:${module}`) as Record<string, { prototype?: object } | undefined>
    return exports[name]?.prototype === prototype
  })
}

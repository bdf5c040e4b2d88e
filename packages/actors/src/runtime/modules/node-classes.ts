// Recognizes the classes of Node's own modules, which keep their content under symbols, in private fields or outside
// the heap. `asPlain` refuses them, as they would arrive empty.

/** The Node.js modules whose class instances would be empty if copied as plain objects, apart from EventEmitters. */
const MODULES_WITH_OPAQUE_CLASSES = ['events', 'crypto', 'net', 'string_decoder', 'util', 'vm', 'async_hooks']

/** True if `prototype` belongs to the class `name` of a Node.js module whose instances would be empty as copies. */
export function isNodeClass(name: string, prototype: object): boolean {
  return MODULES_WITH_OPAQUE_CLASSES.some(module => {
    const exports = process.getBuiltinModule(`node:${module}`) as Record<string, { prototype?: object } | undefined>
    return exports[name]?.prototype === prototype
  })
}

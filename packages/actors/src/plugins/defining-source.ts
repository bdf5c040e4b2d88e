// Recognizes, by its text, a source file that threads may have to load.

/** `import.meta` as a value, or its stand-in `{ url: import.meta.url }`. */
const PASSES_MODULE = /(?<!sharedSystem\(\s*)(\bimport\.meta\s*(?![\s.?])|\{\s*url: import\.meta\.url)/

/** True if the source seems to define a behavior, a workflow or an offloaded function. */
export const seemsToDefine = (source: string): boolean => PASSES_MODULE.test(source)

/** True if the source seems to declare a shared system. */
export const seemsToDeclare = (source: string): boolean => source.includes('sharedSystem(')

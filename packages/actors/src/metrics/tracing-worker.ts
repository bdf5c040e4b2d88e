// The module that each thread of a traced system loads by its URL.
export { makeCore } from './traced-core.ts'

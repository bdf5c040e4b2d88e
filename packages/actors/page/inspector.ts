// All that the page takes from Troupe: the part of `@troupe/actors/dashboard` that browsers can load.
export * from '../src/inspect/api.ts'
export { connect } from '../src/inspect/client.ts'

// The client of the release that this file is copied into, for feeds.ts of another release.
export { client } from '@troupe/actors/client'

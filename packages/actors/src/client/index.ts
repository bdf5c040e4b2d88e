// The public names of @troupe/actors/client: how browsers and other programs call the actors behind a gateway's doors.
// It loads anywhere, and imports nothing. Modules that pages share with actors take `refusal` from here.
export { client } from './client.ts'
export type { NeedsItsType } from './client.ts'
export type { CallOptions, Client, FeedState, FollowOptions, Remote, Remotes, Stop } from './door-types.ts'
export type { CallError } from './failure.ts'
export { Refusal, refusal, TroupeError } from './refusal.ts'
export type { Ran, RefusalKind } from './refusal.ts'
export type { ClientOptions } from './requests.ts'

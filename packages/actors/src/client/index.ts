// The public names of @troupe/actors/client, with which browsers and other programs call actors through a gateway. This
// entry loads in any runtime and has no dependencies. Modules that pages share with actors import `refusal` from here.
export { client } from './client.ts'
export type { NeedsItsType } from './client.ts'
export type { CallOptions, Client, FeedState, FollowOptions, Remote, Remotes, Stop } from './door-types.ts'
export type { CallError } from './failure.ts'
export { Refusal, refusal, TroupeError } from './refusal.ts'
export type { Ran, RefusalKind } from './refusal.ts'
export type { ClientOptions } from './requests.ts'

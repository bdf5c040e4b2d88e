// The public names of @troupe/actors/react: hooks that follow actors through a client of `@troupe/actors/client`.
'use client'

export { useEvents, useLive } from './hooks.ts'
export type { EventsOptions, EventsResult, FeedResult, LiveResult } from './hooks.ts'

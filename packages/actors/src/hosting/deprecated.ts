// Deprecated exports of the package's main entry. All but one are for authors of hosts, and belong to
// `@troupe/actors/hosting`. The remaining one is the old name of a type.
//
// Invariant: no name is added here.
export {
  /** @deprecated Import it from '@troupe/actors/hosting'. */
  announce,
  /** @deprecated Import it from '@troupe/actors/hosting'. */
  behaviorNamed,
  /** @deprecated Import it from '@troupe/actors/hosting'. */
  clock,
  /** @deprecated Import it from '@troupe/actors/hosting'. */
  seal,
  /** @deprecated Import it from '@troupe/actors/hosting'. */
  sealedFrom,
  /** @deprecated Import it from '@troupe/actors/hosting'. */
  spawnRoot,
  /** @deprecated Import environmentOf from '@troupe/actors/hosting'. */
  environmentOf as surroundings,
  /** @deprecated Import it from '@troupe/actors/hosting'. */
  tellOnce,
  /** @deprecated Import it from '@troupe/actors/hosting'. */
  unseal,
} from './recording/recorded.ts'
export {
  /** @deprecated Import RecordedActor from '@troupe/actors/hosting'. */
  RecordedActor as Enactment,
} from './recording/recorded-actor.ts'
export {
  /** @deprecated Import it from '@troupe/actors/hosting'. */
  composed,
  /** @deprecated Import it from '@troupe/actors/hosting'. */
  direct,
  /** @deprecated Import it from '@troupe/actors/hosting'. */
  hosted,
  /** @deprecated Import it from '@troupe/actors/hosting'. */
  hostedAs,
  /** @deprecated Import it from '@troupe/actors/hosting'. */
  keyed,
  /** @deprecated Import it from '@troupe/actors/hosting'. */
  openHosted,
  /** @deprecated Import remainingTime from '@troupe/actors/hosting'. */
  remainingTime as patience,
  /** @deprecated Import it from '@troupe/actors/hosting'. */
  slotOf,
  /** @deprecated Import it from '@troupe/actors/hosting'. */
  withKey,
} from './hosted.ts'
export {
  /** @deprecated Import stopOrphans from '@troupe/actors/hosting'. */
  stopOrphans as bereft,
  /** @deprecated Import it from '@troupe/actors/hosting'. */
  isGone,
  /** @deprecated Import registerRouter from '@troupe/actors/hosting'. */
  registerRouter as routes,
  /** @deprecated Import it from '@troupe/actors/hosting'. */
  sites,
  /** @deprecated Import it from '@troupe/actors/hosting'. */
  unpipe,
} from './routing/routing.ts'
export {
  /** @deprecated Import detached from '@troupe/actors/hosting'. */
  detached as lasting,
  /** @deprecated Import it from '@troupe/actors/hosting'. */
  lifeOf,
} from './detached.ts'
export type {
  /** @deprecated Import it from '@troupe/actors/hosting'. */
  Answered,
  /** @deprecated Import it from '@troupe/actors/hosting'. */
  Wanted,
} from './recording/recording.ts'
export type {
  /** @deprecated Import it from '@troupe/actors/hosting'. */
  Moment,
  /** @deprecated Import it from '@troupe/actors/hosting'. */
  Outcome,
} from './recording/recorded-actor.ts'
export type {
  /** @deprecated Import it from '@troupe/actors/hosting'. */
  Sealed,
  /** @deprecated Import it from '@troupe/actors/hosting'. */
  Surroundings,
} from './recording/recorded.ts'
export type {
  /** @deprecated Import it from '@troupe/actors/hosting'. */
  Opener,
  /** @deprecated Import it from '@troupe/actors/hosting'. */
  Router,
} from './hosted.ts'
export type {
  /** @deprecated Import it from '@troupe/actors/hosting'. */
  Site,
} from './routing/routing.ts'
export type {
  /** @deprecated It is called `Scope`. */
  Scope as Hosting,
} from '../api/scope.ts'

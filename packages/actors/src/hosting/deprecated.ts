// Names that the package's main entry had before: those for authors of hosts, which have an entry of their own, and a
// type that has another name. They go on working there.
//
// Invariant: nothing is added here.
export {
  /** @deprecated Import it from '@troupe/actors/hosting'. */
  announce,
  /** @deprecated Import it from '@troupe/actors/hosting'. */
  behaviorNamed,
  /** @deprecated Import it from '@troupe/actors/hosting'. */
  clock,
  /** @deprecated Import RecordedActor from '@troupe/actors/hosting'. */
  RecordedActor as Enactment,
  /** @deprecated Import it from '@troupe/actors/hosting'. */
  seal,
  /** @deprecated Import it from '@troupe/actors/hosting'. */
  sealedFrom,
  /** @deprecated Import it from '@troupe/actors/hosting'. */
  spawnRoot,
  /** @deprecated Import it from '@troupe/actors/hosting'. */
  surroundings,
  /** @deprecated Import it from '@troupe/actors/hosting'. */
  tellOnce,
  /** @deprecated Import it from '@troupe/actors/hosting'. */
  unseal,
} from './recorded.ts'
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
  /** @deprecated Import it from '@troupe/actors/hosting'. */
  patience,
  /** @deprecated Import it from '@troupe/actors/hosting'. */
  slotOf,
  /** @deprecated Import it from '@troupe/actors/hosting'. */
  withKey,
} from './hosted.ts'
export {
  /** @deprecated Import it from '@troupe/actors/hosting'. */
  bereft,
  /** @deprecated Import it from '@troupe/actors/hosting'. */
  isGone,
  /** @deprecated Import it from '@troupe/actors/hosting'. */
  routes,
  /** @deprecated Import it from '@troupe/actors/hosting'. */
  sites,
  /** @deprecated Import it from '@troupe/actors/hosting'. */
  unpipe,
} from './routing.ts'
export {
  /** @deprecated Import it from '@troupe/actors/hosting'. */
  lasting,
  /** @deprecated Import it from '@troupe/actors/hosting'. */
  lifeOf,
} from './lasting.ts'
export type {
  /** @deprecated Import it from '@troupe/actors/hosting'. */
  Answered,
  /** @deprecated Import it from '@troupe/actors/hosting'. */
  Moment,
  /** @deprecated Import it from '@troupe/actors/hosting'. */
  Outcome,
  /** @deprecated Import it from '@troupe/actors/hosting'. */
  Sealed,
  /** @deprecated Import it from '@troupe/actors/hosting'. */
  Surroundings,
  /** @deprecated Import it from '@troupe/actors/hosting'. */
  Wanted,
} from './recorded.ts'
export type {
  /** @deprecated Import it from '@troupe/actors/hosting'. */
  Opener,
  /** @deprecated Import it from '@troupe/actors/hosting'. */
  Router,
} from './hosted.ts'
export type {
  /** @deprecated Import it from '@troupe/actors/hosting'. */
  Site,
} from './routing.ts'
export type {
  /** @deprecated It is called `Scope`. */
  Scope as Hosting,
} from '../api/scope.ts'

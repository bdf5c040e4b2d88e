// A module to upgrade, of which the actor under test knows nothing.
import { behavior } from '@troupe/actors'

behavior(import.meta, { name: 'unrelated', state: () => 0, handlers: {} })

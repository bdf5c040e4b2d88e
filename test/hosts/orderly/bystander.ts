// A behavior that has nothing to do with the counters.
import { behavior } from '@troupe/actors'

export const bystander = behavior(import.meta, { name: 'bystander', state: () => ({}), handlers: {} })

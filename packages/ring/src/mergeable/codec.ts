// Registers the codec for mergeable states, so that an actor with such a state can move, have checkpoints and be
// replicated.
import { codec } from '@troupe/actors'
import { packState, State, unpackState } from './mergeable.ts'

codec(State, { name: 'mergeable state', pack: packState, unpack: unpackState })

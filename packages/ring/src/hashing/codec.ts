// Makes rings and their plans sendable. The hashing itself needs no actor system.
import { ownCodec } from '@troupe/actors/internal'
import { PlacedRing, type Ring, ring, RingPlan } from './ring.ts'

// A ring is immutable, so the actors of one thread can share it.
ownCodec('troupe ring', ring, (placed: Ring) => placed)(PlacedRing, placed => PlacedRing.argumentsOf(placed))
ownCodec('troupe ring plan', (before: Ring, after: Ring) => before.plan(after))(RingPlan, plan =>
  RingPlan.ringsOf(plan),
)

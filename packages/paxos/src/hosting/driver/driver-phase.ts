// The phases of a replica's driver. Replies and side effects leave only while it is open.
//
// A sole voter applies calls before they are on its disk, and is held until they are. A leader is held until the
// checksum of its results is decided (machine/state-guard.ts). Both can apply around a change of the voters.

export type DriverPhase = 'open' | 'heldForDisk' | 'heldForChecksum' | 'heldForBoth' | 'closing' | 'closed'
export type DriverEvent = 'appliedAhead' | 'synced' | 'checksumProposed' | 'checksumSettled' | 'close' | 'closed'

const transitions: Readonly<Record<DriverPhase, Partial<Record<DriverEvent, DriverPhase>>>> = {
  open: { appliedAhead: 'heldForDisk', synced: 'open', checksumProposed: 'heldForChecksum', close: 'closing' },
  heldForDisk: { appliedAhead: 'heldForDisk', synced: 'open', checksumProposed: 'heldForBoth', close: 'closing' },
  heldForChecksum: {
    appliedAhead: 'heldForBoth',
    synced: 'heldForChecksum',
    checksumSettled: 'open',
    close: 'closing',
  },
  heldForBoth: {
    appliedAhead: 'heldForBoth',
    synced: 'heldForChecksum',
    checksumSettled: 'heldForDisk',
    close: 'closing',
  },
  // The last checksum is still proposed and applied, but the actor writes its records.
  closing: { appliedAhead: 'closing', checksumProposed: 'closing', checksumSettled: 'closing', closed: 'closed' },
  closed: {},
}

/** Returns the phase that follows an event. Throws if the event cannot happen in this phase, which is a bug. */
export function nextPhase(phase: DriverPhase, event: DriverEvent): DriverPhase {
  const next = transitions[phase][event]
  if (next === undefined) throw new Error(`a replica's driver got '${event}' while it was ${phase}`)
  return next
}

// The control calls that move and find the homes of channels. Operations on channels have frames of their own.
import { senderReportForKey } from '../../channels/failed-senders.ts'
import { keyFromWire, type KeyWire, locationOf } from '../../channels/moves/lookup.ts'
import { holdingsOf } from '../../channels/moves/sides.ts'
import type { AdoptCall, ForwardingRecord } from '../../channels/moves/relocation.ts'
import { byAll, byNode } from '../call-schemas.ts'

export const channelCalls = {
  adopt: byNode((core, [state, ring, preview]: AdoptCall, from) => core.channels.adopt(state, from, ring, preview)),
  /**
   * Sent by the thread that this one replaces: for each Go-style channel whose buffer has moved away from it, the
   * thread that now holds the buffer.
   */
  formerly: byNode((core, all: ForwardingRecord[]) => {
    for (const entry of all) core.channels.entries.takeOverForwarding(entry)
  }),
  findChannel: byAll(['thread', 'whole'], (core, key: KeyWire) => locationOf(core.channels, keyFromWire(key))),
  channelSides: byAll(['thread', 'whole'], (core, key: KeyWire) => holdingsOf(core.channels, keyFromWire(key))),
  channelSenders: byAll(['thread', 'whole'], (core, key: KeyWire) =>
    senderReportForKey(core.channels, keyFromWire(key)),
  ),
}

// What a drain and an upgrade ask of a pinned host that holds the data of its keys itself. The actors of those keys are
// its children, and share objects with it.

export interface Handover {
  /** The behavior of the keys. When that is upgraded, the host's `stopping` and `started` run, as for a move. */
  readonly inner: { readonly name: string }
  /** Gives the data to other nodes. A drain or a leave calls it again and again, until it returns true. */
  toOtherNodes(): boolean
  /** While an upgrade moves the keys and then the host, its mailbox waits, and it must start and stop no key. */
  pause(isPaused: boolean): void
  /** True if the host owes nothing that it could not take to another thread. */
  isQuiet(): boolean
}

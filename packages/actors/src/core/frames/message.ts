// The head of a queued message: one integer with the method number in the high bits, and these flags in the low bits.
//
// Invariant: the head alone determines how the message's argument is represented.
export const ONE_ARGUMENT = 1
export const MANY_ARGUMENTS = 2 // The argument is an array of the arguments.
export const PARCEL = 4 // The argument is a Parcel: msgpack that is not decoded yet.
export const ASKED = 8 // The message is an ask, and its `from` is an Asker.
export const TIMED = 16 // The argument is a timer's or watch's call, which may have been cancelled since.
export const UNBOUND = 32 // The argument holds no ref or other class instance, so forwarding needs no copy.
export const METHOD_SHIFT = 6

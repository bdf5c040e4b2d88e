// The head of a message, as mailboxes and turns have it: the method's number above, how the argument is held below.
//
// Invariant: it says what the argument is, so whoever takes a message looks at nothing else to find out.
export const ONE_ARGUMENT = 1
export const MANY_ARGUMENTS = 2 // the argument is an array of them
export const PARCEL = 4 // the argument is a Parcel: msgpack not yet decoded
export const ASKED = 8 // `from` is an Asker
export const TIMED = 16 // the argument is an OwnCall, which may have been cancelled since
export const UNBOUND = 32 // the argument holds no instance of a class, such as a ref, so any actor could own it
export const METHOD_SHIFT = 6

// The serializers of the system's own classes, such as refs and channel ends.
//
// Invariant: frames identify a serializer by its index in this list, which is the same on every thread and node.
import { refSerializer } from '../actors/ref.ts'
import { endSerializer } from '../channels/ends.ts'
import { deferredReplySerializer } from '../actors/deferred-reply.ts'
import { keyedRefsSerializer, routedRefSerializer } from '../actors/keyed-ref.ts'
import { sealedSerializer } from '../values/sealed.ts'
import type { Serializer } from '../values/sendable.ts'
import { momentSerializer, threadNumberSerializer } from '../values/local-numbers.ts'

export const systemSerializers = [
  refSerializer,
  deferredReplySerializer,
  endSerializer,
  threadNumberSerializer,
  momentSerializer,
  sealedSerializer,
  routedRefSerializer,
  keyedRefsSerializer,
] as unknown as readonly Serializer<unknown>[]

// @troupe/actors/http: actors for browsers and other programs. docs/web/http.md is the guide.
import '../node-version.ts'
export { anyone, door } from './door.ts'
export type {
  AdmitsOnUndefined,
  Allowed,
  DoorOptions,
  SaysNotWhatItTakes,
  SaysNotWhichKeys,
  StaysInside,
} from './door.ts'
export { gateway } from './gateway.ts'
export type { Gateway } from './gateway.ts'
export type { CallerInfo, GatewayOptions } from './gateway-options.ts'
export type { Limits } from './access/limits.ts'
export { serve } from './serve.ts'
export type { Fetching, Server } from './serve.ts'
export type { AnyDoor, Door, Problem } from '../client/door-types.ts'

// @troupe/ring/mergeable: state that several copies may change at the same time, and that merges afterwards. Public names only.
import './codec.ts'

export { Counter } from './counter.ts'
export { Entries } from './entries.ts'
export { type AnyField, Field } from './field.ts'
export { type Item, Items } from './items.ts'
export { broken, type Join, Joined } from './joining.ts'
export {
  type CannotMerge,
  clear,
  counter,
  fill,
  joining,
  map,
  type Mergeable,
  mergeable,
  plain,
  type PlainOf,
  register,
  set,
} from './mergeable.ts'
export { Register } from './register.ts'
export { Text, text } from './text.ts'

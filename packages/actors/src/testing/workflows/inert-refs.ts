// Decodes stored values outside a system. A ref in them has its key and its id, and what is sent to it goes nowhere.
import { KeyedRefs } from '../../core/actors/keyed-ref.ts'
import { defaultLimits } from '../../core/platform.ts'
import { Core } from '../../core/thread/core.ts'
import type { JsonText } from '../../store/contract.ts'
import { decode, type RefHooks } from '../../store/values.ts'
import { ProbePlatform } from '../probe-platform.ts'

export function inertDecoder(): (text: JsonText) => unknown {
  let core: Core | undefined
  const refs: RefHooks = {
    nameOf: () => undefined,
    refTo(name) {
      core ??= idleCore()
      const { none } = core.behaviors
      const group = new KeyedRefs(core.groups.get(none, name[0]!), none, undefined)
      // persistent/state/stored-refs.ts has the forms of a name
      return name.length % 2 === 0 ? group.at(name[1]!) : group
    },
  }
  return text => decode(text, refs)
}

function idleCore(): Core {
  const platform = new ProbePlatform()
  platform.wake = () => {}
  return new Core(platform, defaultLimits)
}

// `stubResource` replaces how a resource opens and closes, so that a test needs no database or other service.
//
// Invariant: a stub applies to one simulation, with all of its threads and nodes, or to one probe. Other tests of the
// process, and real systems, keep the resource's own definition.
import { checkResourceDefinition, type Resource, type ResourceDefinition } from '../api/resource.ts'
import { InvalidCall } from '../core/errors.ts'
import type { Platform } from '../core/platform.ts'
import type { DeclaredResource } from '../core/resources.ts'
import { receiver, type Sends } from '../hosting/host.ts'
import type { Probe } from './probe.ts'
import type { SimulatedNodes } from './simulation/nodes.ts'
import { SimulatedSystem, type Simulation } from './simulation/simulation.ts'
import { SimThread } from './simulation/thread.ts'

/** The stubs of each resource, by the test that they apply to (`testOf`). */
const stubs = new WeakMap<DeclaredResource, WeakMap<object, ResourceDefinition<unknown>>>()

/**
 * Replaces a resource in one simulation or probe: `stubResource(sim, db, { open: () => fakePool })`. Call it before the
 * first use. In a simulated cluster it applies to all nodes, also to those that join later. Throws InvalidCall.
 */
export function stubResource<T>(
  test: Simulation | SimulatedNodes | Pick<Probe<unknown>, 'sent'>,
  resource: Resource<T>,
  definition: ResourceDefinition<NoInfer<T>>,
): void {
  const declared = resource as unknown as DeclaredResource
  if (typeof declared?.definitionOn !== 'function')
    throw new InvalidCall('stubResource: the second argument must be made by resource()')
  checkResourceDefinition(`stubResource '${declared.name}'`, definition)
  stubsOf(declared).set(testOf(platformOf(test)), definition as ResourceDefinition<unknown>)
}

function stubsOf(declared: DeclaredResource): WeakMap<object, ResourceDefinition<unknown>> {
  const known = stubs.get(declared)
  if (known !== undefined) return known
  const byTest = new WeakMap<object, ResourceDefinition<unknown>>()
  const original = declared.definitionOn
  declared.definitionOn = platform => (platform && byTest.get(testOf(platform))) ?? original(platform)
  stubs.set(declared, byTest)
  return byTest
}

/** Returns the object that all threads of one test share. */
function testOf(platform: Platform): object {
  return platform instanceof SimThread ? platform.world.scheduler : platform
}

function platformOf(test: unknown): Platform {
  const { names, platform } = Object(test) as { names?: readonly string[]; platform?: Platform }
  if (platform?.isProbe) return platform
  const system: unknown = names === undefined ? test : (test as SimulatedNodes).system(names[0]!)
  if (system instanceof SimulatedSystem) return receiver(system as unknown as Sends).core.platform
  throw new InvalidCall('stubResource: the first argument must be a simulation, a simulated cluster or a probe')
}

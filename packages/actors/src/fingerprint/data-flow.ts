// Follows a value through one call of a function, and finds which of its parts can reach the needed parts of the result.
//
// Invariant: only plain forms are followed. Any other needs the whole value, which costs time, and no correctness.
import type { AnyNode, AssignmentExpression, CallExpression, NewExpression } from 'acorn'
import { descendantsOf, type FunctionSource, nameOf, type Path } from './function-source.ts'

/** The needed parts of a value, as paths of properties. The empty path stands for all of it. */
export type Demand = readonly (readonly string[])[]
export const ALL: Demand = [[]]
const NOTHING: Demand = []

export const needsAll = (demand: Demand): boolean => demand.some(path => path.length === 0)

/** Returns what is needed of one property. */
export function demandAt(demand: Demand, name: string | undefined): Demand {
  if (name === undefined || needsAll(demand)) return ALL
  return demand.filter(([first]) => first === name).map(path => path.slice(1))
}

const LOGGING = /(^|\.)((console|log|\w*[lL]ogger)\.(log|trace|debug|info|warn|error)|std(out|err)\.write|debug)$/
const PURE_GLOBAL = /^(String|Number|BigInt|Date|Map|Set|Math\.\w+|JSON\.stringify)$/
const EFFECT = /^(Call|New|Assignment|Update|TaggedTemplate|Yield|Await)Expression$/

export interface Call {
  readonly result: Demand
  /** True if the caller keeps no reference to the arguments. */
  readonly ownsArguments: boolean
  /** Returns what an outside function needs of one argument. */
  readonly argumentOf: (callee: Path, position: number, result: Demand) => Demand
  /** Counts work, and throws if there is too much. */
  readonly spend: (steps: number) => void
}

export class DataFlow {
  readonly #source: FunctionSource
  readonly #call: Call
  readonly #variables = new Map<string, Demand>()
  /** True if values may take routes that the syntax does not show: by an exception, an accessor, `arguments` or recursion. */
  readonly #isOpaque: boolean

  constructor(source: FunctionSource, call: Call) {
    this.#source = source
    this.#call = call
    const { root, parents, words, reads } = source
    this.#isOpaque =
      !('params' in root) ||
      root.async ||
      root.generator ||
      words.has('arguments') ||
      words.has('__proto__') ||
      reads.values().some(([name]) => name === root.id?.name) ||
      parents.keys().some(node => node.type === 'TryStatement' || (node.type === 'Property' && node.kind !== 'init'))
  }

  ofParameter(position: number): Demand {
    const { root, words } = this.#source
    if (!('params' in root) || words.has('arguments') || root.params.at(-1)?.type === 'RestElement') return ALL
    if (position >= root.params.length) return NOTHING
    return this.#isOpaque ? ALL : this.#ofPattern(root.params[position]!)
  }

  /** Returns the call of which a node is the callee. */
  callOf(node: AnyNode): CallExpression | undefined {
    const parent = this.#parentOf(node)
    if (parent.type === 'SequenceExpression' && parent.expressions.at(-1) === node) return this.callOf(parent)
    return parent.type === 'CallExpression' && parent.callee === node ? parent : undefined
  }

  /** Returns what is needed of an expression's value. */
  of(node: AnyNode): Demand {
    const demand = this.#inParent(node)
    this.#call.spend(1 + demand.length)
    return demand
  }

  #inParent(node: AnyNode): Demand {
    const parent = this.#parentOf(node)
    if (parent.type === 'CallExpression' && this.#isLogging(parent)) return NOTHING
    if (this.#isOpaque) return ALL
    switch (parent.type) {
      case 'ExpressionStatement':
        return NOTHING
      case 'ChainExpression':
      case 'SequenceExpression':
        return this.of(parent)
      case 'ArrayExpression':
      case 'BinaryExpression':
      case 'UnaryExpression':
        return hasEffect(parent) ? ALL : this.#ofOperand(parent)
      case 'TemplateLiteral':
        return this.#ofOperand(parent)
      case 'ConditionalExpression':
      case 'LogicalExpression':
        if (node !== ('test' in parent ? parent.test : parent.left)) return this.of(parent)
        return descendantsOf(parent).some(hasEffect) ? ALL : this.#ofOperand(parent)
      case 'IfStatement':
        return !parent.alternate && this.#onlyLogs(parent.consequent) ? NOTHING : ALL
      case 'MemberExpression':
        return node !== parent.object || this.callOf(parent) ? ALL : within(nameOf(parent), this.of(parent))
      case 'Property':
        return node === parent.value ? demandAt(this.#ofRecord(this.#parentOf(parent)), nameOf(parent)) : ALL
      case 'SpreadElement':
        return this.#ofRecord(this.#parentOf(parent))
      case 'ObjectPattern':
        return node.type === 'Property' ? this.#ofPattern(node.value) : ALL
      case 'VariableDeclarator':
        return this.#ofPattern(parent.id)
      case 'AssignmentExpression':
        return this.#inAssignment(node, parent)
      case 'CallExpression':
      case 'NewExpression':
        return this.#ofArgument(node, parent)
      case 'ArrowFunctionExpression':
      case 'ReturnStatement':
        return this.#functionOf(parent) === this.#source.root ? this.#call.result : ALL
      default:
        return ALL
    }
  }

  #ofOperand(operation: AnyNode): Demand {
    return this.of(operation).length === 0 ? NOTHING : ALL
  }

  #ofRecord(node: AnyNode): Demand {
    return node.type === 'ObjectExpression' ? this.of(node) : ALL
  }

  #ofPattern(pattern: AnyNode): Demand {
    if (pattern.type === 'Identifier') return this.#ofVariable(pattern)
    if (pattern.type === 'RestElement') return this.#ofPattern(pattern.argument)
    if (pattern.type === 'AssignmentPattern' && !descendantsOf(pattern.right).some(hasEffect))
      return this.#ofPattern(pattern.left)
    if (pattern.type !== 'ObjectPattern') return ALL
    return pattern.properties.flatMap(part =>
      part.type === 'Property' ? within(nameOf(part), this.#ofPattern(part.value)) : this.#ofPattern(part),
    )
  }

  /** A name that is declared twice is needed whole. */
  #ofVariable(declared: AnyNode & { readonly name: string }): Demand {
    const { name } = declared
    if (this.#variables.has(name)) return this.#variables.get(name)!
    this.#variables.set(name, ALL) // ends a cycle
    const paths = this.#occurrencesOf(name).flatMap(node => {
      if (node === declared) return NOTHING
      const parent = this.#parentOf(node)
      return 'params' in parent && node !== parent.body ? ALL : this.of(node)
    })
    const distinct = [...new Map(paths.map(path => [JSON.stringify(path), path])).values()]
    this.#variables.set(name, distinct)
    return distinct
  }

  /** Follows `record.name = value` if all other references to the record come from its variable. */
  #inAssignment(node: AnyNode, assignment: AssignmentExpression): Demand {
    const { left, operator } = assignment
    if (left.type !== 'MemberExpression' || left.object.type !== 'Identifier') return ALL
    if (this.#source.reads.has(left) || this.of(assignment).length > 0) return ALL
    const declared = this.#occurrencesOf(left.object.name)[0]!
    const origin = this.#parentOf(declared)
    const isOwned =
      origin.type === 'VariableDeclarator'
        ? origin.init?.type === 'ObjectExpression'
        : origin === this.#source.root && this.#call.ownsArguments
    if (!isOwned) return ALL
    if (node === left) return operator === '=' || !descendantsOf(assignment.right).some(hasEffect) ? NOTHING : ALL
    return demandAt(this.#ofPattern(declared), nameOf(left)).length === 0 ? NOTHING : ALL
  }

  #ofArgument(node: AnyNode, call: CallExpression | NewExpression): Demand {
    const callee = this.#calleeOf(call)
    const position = call.arguments.findIndex(argument => argument === node)
    if (callee === undefined || position < 0 || call.arguments.some(({ type }) => type === 'SpreadElement')) return ALL
    if (callee.join() === 'structuredClone') return this.of(call)
    if (PURE_GLOBAL.test(callee.join('.'))) return this.#ofOperand(call)
    return call.type === 'CallExpression' ? this.#call.argumentOf(callee, position, this.of(call)) : ALL
  }

  #onlyLogs(node: AnyNode): boolean {
    if (node.type === 'BlockStatement') return node.body.every(statement => this.#onlyLogs(statement))
    if (node.type !== 'ExpressionStatement' || node.expression.type !== 'CallExpression') return false
    return this.#isLogging(node.expression) && !node.expression.arguments.flatMap(descendantsOf).some(hasEffect)
  }

  #isLogging(call: CallExpression): boolean {
    if (!LOGGING.test(this.#calleeOf(call)?.join('.') ?? '')) return false
    return this.#parentOf(call).type === 'ExpressionStatement' || this.of(call).length === 0
  }

  /** A compiler writes the call of an import as `(0, module.name)()`. */
  #calleeOf({ callee }: CallExpression | NewExpression): Path | undefined {
    return this.#source.reads.get(callee.type === 'SequenceExpression' ? callee.expressions.at(-1)! : callee)
  }

  #occurrencesOf(name: string): AnyNode[] {
    return this.#source.variables.get(name)!
  }
  #functionOf(node: AnyNode): AnyNode {
    return 'params' in node ? node : this.#functionOf(this.#parentOf(node))
  }
  #parentOf(node: AnyNode): AnyNode {
    return this.#source.parents.get(node)!
  }
}

function within(name: string | undefined, demand: Demand): Demand {
  return name === undefined ? ALL : demand.map(path => [name, ...path])
}

function hasEffect(node: AnyNode): boolean {
  return EFFECT.test(node.type) || (node.type === 'UnaryExpression' && node.operator === 'delete')
}

// Keeps private words out of the names in the source. ARCHITECTURE.md has the glossary of the words to use.
import { nameOf, nodesOf, ruled, type Tree } from './house.ts'

/** Each retired word, with the one to write instead. */
const RETIRED = new Map(
  Object.entries({
    bereft: 'stop orphans',
    council: 'consensus',
    deputy: 'proxy',
    entrance: 'access control',
    far: 'remote',
    farewell: 'last handoff',
    forsake: 'abandon',
    forsaken: 'has no replacement',
    greeting: 'handshake',
    heir: 'replacement',
    keeper: 'registry',
    knower: 'subscriber',
    motion: 'proposal',
    outlet: 'event sink',
    patience: 'timeout',
    pulse: 'heartbeat',
    roster: 'membership view',
    said: 'sent',
    seat: 'slot',
    shelter: 'worker thread',
    sitter: 'occupant',
    steward: 'coordinator',
    warden: 'supervisor',
    wish: 'request',
  }),
)
/** Constants that do not say what they limit. */
const VAGUE_CONSTANTS = new Set(['AGAIN', 'MOST', 'LONGEST', 'LOOK', 'SILENCE'])
/** The folders in which a retired word is sent, stored or public, and so cannot change. */
const EXCEPTIONS: Readonly<Record<string, RegExp>> = {
  keeper: /\/src\/(core\/cluster|sharding)\//,
  motion: /\/core\/membership\//,
  patience: /\/paxos\/src\/decree\//,
  roster: /\/core\/membership\//,
  seat: /\/paxos\/src\/hosting\//,
  warden: /\/paxos\/src\/hosting\//,
  wish: /\/paxos\/src\/hosting\//,
}
const DECLARATION = /(Declarator|Declaration|Definition|Signature)$/

export function namesAvoidRetiredWords(tree: Tree): string[] {
  const broken = new Set<string>()
  for (const [path, text] of ruled(tree)) {
    if (path.startsWith('bench/') || path.endsWith('/deprecated.ts')) continue
    for (const [node] of nodesOf(text)) {
      if (!DECLARATION.test(node.type)) continue
      const name = nameOf(node['id'] ?? node['key'])
      if (VAGUE_CONSTANTS.has(name)) broken.add(`${path}: ${name} should say what it limits, and its unit`)
      for (const word of name.split(/_|(?<=[a-z])(?=[A-Z])/).map(part => part.toLowerCase())) {
        const usual = RETIRED.get(word)
        if (usual !== undefined && EXCEPTIONS[word]?.test(path) !== true)
          broken.add(`${path}: ${name} has the word "${word}"; write "${usual}"`)
      }
    }
  }
  return [...broken]
}

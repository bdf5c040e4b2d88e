// What it costs two copies to find out what has changed, and to put it right: by how much they say, not by how long it
// takes.
import { serialize } from 'node:v8'
import { expect, test } from 'vitest'
import { Replica } from '../src/available/protocol/replica.ts'
import type { Message } from '../src/available/protocol/messages.ts'
import { counter, mergeable } from '../src/mergeable/mergeable.ts'

const post = () => mergeable({ likes: counter() })
type Post = ReturnType<typeof post>
const [KEYS, NODES] = [10_000, ['a', 'b']]

/** Two copies, and a network that delivers at once, or not at all. */
class Pair {
  readonly #copies = new Map<string, Replica<Post>>()
  #sent: { readonly from: string; readonly to: string; readonly message: Message }[] = []
  #now = 0
  constructor() {
    for (const node of NODES) {
      const effects = {
        send: (to: string, message: Message) => void this.#sent.push({ from: node, to, message }),
        keep: () => this.at(node).onSaved(),
      }
      const [now, time] = [() => this.#now, () => this.#now]
      const reach = { nodes: NODES, owners: 2, isWhole: true }
      const deps = {
        make: post,
        node,
        life: `${node}.1`,
        owners: NODES,
        reach,
        write: 1,
        effects,
        now,
        time,
        chunk: 500,
        messageDelayMs: 0,
      }
      this.#copies.set(node, new Replica<Post>(deps))
    }
  }
  at(node: string): Replica<Post> {
    return this.#copies.get(node)!
  }
  like(node: string, key: string): void {
    this.at(node).state(key).likes.add(1)
    this.at(node).ended(key, undefined, () => {})
  }
  /** Each says what it has, until all is said. Gives how many bytes that were. */
  talk(isCut = false): number {
    let bytes = 0
    for (let round = 0; round < 3; round++) {
      this.#now += 1_000
      for (const node of NODES) this.at(node).announce(NODES)
      while (this.#sent.length > 0) {
        const sent = this.#sent
        this.#sent = []
        if (isCut) continue
        for (const { from, to, message } of sent) {
          bytes += serialize(message).length
          this.at(to).receive(from, message)
        }
      }
    }
    return bytes
  }
}

test('after a partition as much goes over as has changed, and nearly nothing where nothing has', () => {
  const pair = new Pair()
  for (let n = 0; n < KEYS; n++) pair.like('a', `post ${n}`)
  pair.talk()
  expect(pair.talk()).toBeLessThan(1_500) // six `has`
  // one in a hundred keys, ten times each
  for (let n = 0; n < KEYS; n += 100)
    for (let times = 0; times < 10; times++) pair.like(n % 200 === 0 ? 'a' : 'b', `post ${n}`)
  pair.talk(true)
  expect(pair.talk()).toBeLessThan((KEYS / 100) * 400)
  for (let n = 0; n < KEYS; n += 100)
    for (const node of NODES) expect(pair.at(node).state(`post ${n}`).likes.value).toBe(11)
})

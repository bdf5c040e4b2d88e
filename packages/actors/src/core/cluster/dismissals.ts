// Takes `api.dismiss` to the gateways of all nodes. Its test is a function, which cannot be sent. So each node lists
// the callers of its gateways, the test runs here, and the node dismisses those that match.
//
// Invariants:
// - Only main threads take part, as only they have gateways.
// - A node that is cut off gets a dismissal on its return. A new one gets those of the last REAUTH_REQUEST_RETENTION_MS.
// - One exchange with a node runs at a time. The dismissals that come meanwhile share the next one.
// - If a node's callers cannot be sent or tested, all of those kinds are dismissed. Valid sessions survive that.
import type { Identity } from '../actors/caller.ts'
import type { NodeInfo } from '../peers/node-settings.ts'
import { supports } from '../peers/release.ts'
import { nameOf } from '../peers/thread-ids.ts'
import type { ClusterThread } from './thread.ts'

export type CallerPredicate = (who: Identity) => boolean
/** An authenticated HTTP caller, with a string key that is equal for equal identities. */
export type HttpCallerWithKey = [key: string, who: Identity]

export interface ReauthenticatingGateway {
  /** Lists the HTTP callers of these kinds with an open request or feed. Any it may miss must authenticate again. */
  listCallers(kinds: readonly string[]): Promise<HttpCallerWithKey[]>
  /** Makes the callers at this gateway for which `test` returns true authenticate again. */
  disconnectMatchingLocalCallers(test: (who: Identity, key: () => string) => boolean): void
}

/** Lets a gateway make HTTP callers authenticate again on all nodes. For one process: core/thread/standalone.ts. */
export interface ClusterReauthentication {
  readonly gateways: Set<ReauthenticatingGateway>
  /** Makes matching callers authenticate again on all nodes. Resolves with the nodes that did not confirm in time. */
  dismiss(kind: string, test: CallerPredicate): Promise<string[]>
}

interface ReauthenticationRequest {
  readonly kind: string
  readonly test: CallerPredicate
  readonly at: number
  /** For each node id that is no longer awaited: whether it has confirmed that its callers must authenticate again. */
  readonly outcomes: Map<string, boolean>
  readonly resolve: () => void
}

/** How long `api.dismiss` waits for the other nodes to confirm that they have dismissed their callers. */
const REAUTH_CONFIRM_TIMEOUT_MS = 5_000
/** How long a dismissal is kept for new nodes, which may serve callers before this one learns that they have joined. */
const REAUTH_REQUEST_RETENTION_MS = 30_000

const supportsForcedReauthentication = ({ release }: NodeInfo): boolean => supports(release, 'dismissals')

export class ReauthenticationBroadcaster implements ClusterReauthentication {
  readonly gateways = new Set<ReauthenticatingGateway>()
  readonly #core: ClusterThread
  readonly #recentReauthenticationRequests = new Set<ReauthenticationRequest>()
  /** The ids of the nodes that are being told right now which of their HTTP callers must authenticate again. */
  readonly #nodesBeingToldToReauthenticate = new Set<string>()

  constructor(core: ClusterThread) {
    this.#core = core
  }

  dismiss(kind: string, test: CallerPredicate): Promise<string[]> {
    const core = this.#core
    for (const gateway of this.gateways) gateway.disconnectMatchingLocalCallers(test)
    if (core.phase.isClosed) return Promise.resolve([])
    return new Promise(done => {
      const outcomes = new Map<string, boolean>()
      const resolve = (): void => {
        cancel()
        done(core.nodes.others.filter(({ id }) => outcomes.get(id) !== true).map(({ id }) => nameOf(id)))
      }
      const cancel = core.later(REAUTH_CONFIRM_TIMEOUT_MS, resolve)
      this.#recentReauthenticationRequests.add({ kind, test, at: core.platform.now(), outcomes, resolve })
      // A node's protocol release is unknown until a connection to it exists, and sending any message opens one.
      for (const { id, release } of core.nodes.others)
        if (release === 0) core.calls.send(core.threadIds.number(`${id}/0`), 'goneBefore', [[], [], []])
      this.update()
    })
  }
  /** Sends the recent dismissals to the nodes that lack them. Call it when the cluster's members have changed. */
  update(): void {
    if (this.#recentReauthenticationRequests.size === 0) return
    const nodes = this.#core.nodes.others.filter(node => node.release === 0 || supportsForcedReauthentication(node))
    const oldest = this.#core.platform.now() - REAUTH_REQUEST_RETENTION_MS
    for (const dismissal of this.#recentReauthenticationRequests) {
      const open = nodes.filter(({ id }) => !dismissal.outcomes.has(id))
      if (open.length === 0) dismissal.resolve()
      if (open.length === 0 && dismissal.at < oldest) this.#recentReauthenticationRequests.delete(dismissal)
    }
    for (const { id } of nodes.filter(supportsForcedReauthentication))
      if (!this.#nodesBeingToldToReauthenticate.has(id)) void this.#reauthenticateCallersOnNode(id)
  }
  async #reauthenticateCallersOnNode(id: string): Promise<void> {
    const due = [...this.#recentReauthenticationRequests].filter(({ outcomes }) => !outcomes.has(id))
    if (due.length === 0) return
    const { calls, threadIds } = this.#core
    const kinds = [...new Set(due.map(({ kind }) => kind))]
    this.#nodesBeingToldToReauthenticate.add(id)
    const keys = await calls
      .ask(threadIds.number(`${id}/0`), 'listCallers', [kinds])
      .then(listed => (listed as HttpCallerWithKey[]).filter(([, who]) => due.some(({ test }) => test(who))))
      .then(named => named.map(([key]) => key))
      .catch(() => undefined)
    const [{ status }] = await Promise.allSettled([
      calls.ask(threadIds.number(`${id}/0`), 'dismissCallers', [kinds, keys]),
    ])
    for (const { outcomes } of due) outcomes.set(id, status === 'fulfilled')
    this.#nodesBeingToldToReauthenticate.delete(id)
    this.update()
  }

  // ── requests from other nodes ──────────────────────────────────────────────────────────────────────────────────

  async listCallers(kinds: readonly string[]): Promise<HttpCallerWithKey[]> {
    return (await Promise.all(Array.from(this.gateways, gateway => gateway.listCallers(kinds)))).flat()
  }
  /** Makes the callers with these `keys` authenticate again, or without `keys` all callers of these identity kinds. */
  dismissCallers(kinds: readonly string[], keys: readonly string[] | undefined): void {
    const named = keys && new Set(keys)
    for (const gateway of this.gateways)
      gateway.disconnectMatchingLocalCallers(
        (who, key) => kinds.includes(who['~identity']) && (named?.has(key()) ?? true),
      )
  }
}

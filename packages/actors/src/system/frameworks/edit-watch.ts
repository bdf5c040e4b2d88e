// Tells a shared system in development that it runs old code or old settings.
import { definingModules, replacementCount } from '../../core/behaviors/evaluations.ts'
import { findEditedFile, isEdited, lazyImports } from '../../runtime/modules/edits.ts'
import { importGraph } from '../../runtime/modules/import-graph.ts'
import { allToolSettings, envVersion } from '../../runtime/modules/tool-settings.ts'

export class EditWatch {
  #replacements = replacementCount()
  #restartedAt = Date.now()
  /** The system has all edits up to this time. */
  #currentAt = this.#restartedAt
  #settings = JSON.stringify(allToolSettings())
  #env = envVersion()
  /** `of` names the modules whose lazy imports these are. */
  #lazy: { readonly of: string; readonly files: readonly string[] } | undefined

  /** True once for each edit of code or settings, when a tool has loaded it on this thread, or will on its next use. */
  take(): boolean {
    const env = envVersion()
    const isReloaded = this.#replacements !== replacementCount()
    const isKnown = env !== this.#env || this.#isLazyFileEdited()
    if (!isKnown && !isReloaded) return false
    this.#replacements = replacementCount()
    const settings = JSON.stringify(allToolSettings())
    if (!isKnown && settings === this.#settings && findEditedFile(definingUrls(), this.#currentAt) === undefined)
      return false
    this.#settings = settings
    this.#env = env
    this.#lazy = undefined
    this.#restartedAt = Date.now()
    // An edit of the set-up that the tool has yet to load needs another restart.
    const isPending =
      !isReloaded && [...importGraph(declaringUrls(), 'static')].some(url => isEdited(url, this.#currentAt))
    if (!isPending) this.#currentAt = this.#restartedAt
    return true
  }

  /** After such an edit, the tool may evaluate no definition before the next call, so only the file shows it. */
  #isLazyFileEdited(): boolean {
    if (!allToolSettings().some(({ reloadsLazyFilesAlone }) => reloadsLazyFilesAlone)) return false
    const urls = definingUrls()
    if (this.#lazy?.of !== urls.join()) this.#lazy = { of: urls.join(), files: lazyImports(urls, declaringUrls()) }
    return this.#lazy.files.some(url => isEdited(url, this.#restartedAt))
  }
}

const definingUrls = (): string[] => definingModules().map(({ url }) => url)
const declaringUrls = (): string[] => definingModules().flatMap(({ url, kinds }) => (kinds.has('system') ? url : []))

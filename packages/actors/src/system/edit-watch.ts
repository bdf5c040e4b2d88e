// Tells a shared system in development that it runs old code or old settings.
import { definingModules, replacementCount } from '../core/behaviors/evaluations.ts'
import { findEditedFile, isEdited, lazyImports } from '../runtime/modules/edits.ts'
import { allToolSettings, envVersion } from '../runtime/modules/tool-settings.ts'

export class EditWatch {
  #replacements = replacementCount()
  #currentAt = Date.now()
  #settings = JSON.stringify(allToolSettings())
  #env = envVersion()
  /** `of` names the modules whose lazy imports these are. */
  #lazy: { readonly of: string; readonly files: readonly string[] } | undefined

  /** True once for each edit of code or settings, when a tool has loaded it on this thread, or will on its next use. */
  take(): boolean {
    const env = envVersion()
    const isKnown = env !== this.#env || this.#isLazyFileEdited()
    if (!isKnown && this.#replacements === replacementCount()) return false
    this.#replacements = replacementCount()
    const settings = JSON.stringify(allToolSettings())
    if (!isKnown && settings === this.#settings && findEditedFile(definingUrls(), this.#currentAt) === undefined)
      return false
    this.#settings = settings
    this.#env = env
    this.#currentAt = Date.now()
    this.#lazy = undefined
    return true
  }

  /** After such an edit, the tool may evaluate no definition before the next call, so only the file shows it. */
  #isLazyFileEdited(): boolean {
    if (!allToolSettings().some(({ reloadsLazyFilesAlone }) => reloadsLazyFilesAlone)) return false
    const urls = definingUrls()
    if (this.#lazy?.of !== urls.join()) {
      const declaring = definingModules().flatMap(({ url, kinds }) => (kinds.has('system') ? url : []))
      this.#lazy = { of: urls.join(), files: lazyImports(urls, declaring) }
    }
    return this.#lazy.files.some(url => isEdited(url, this.#currentAt))
  }
}

const definingUrls = (): string[] => definingModules().map(({ url }) => url)

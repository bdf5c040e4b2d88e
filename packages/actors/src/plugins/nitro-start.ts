// Makes a built server of Nitro 3 load the framework's entry when it starts. Nitro itself waits for the first request, and
// so would the `actors.start()` in that entry.

const PLUGIN = '#troupe/start'

export interface StartingNitro {
  readonly options: {
    plugins?: string[]
    virtual?: Record<string, () => string>
    readonly services?: object
  }
  /** Nitro has no public way to load a service without a request, which would run the application's routes. */
  readonly _serviceLoader?: (name: string) => { readonly import?: string }
}

export function loadEntriesAtStart(nitro: StartingNitro): void {
  const plugins = (nitro.options.plugins ??= [])
  const virtual = (nitro.options.virtual ??= {})
  plugins.push(PLUGIN)
  // Nitro calls this when Vite has built the services.
  virtual[PLUGIN] = () => {
    const entries = Object.keys(nitro.options.services ?? {}).map(name => nitro._serviceLoader?.(name).import)
    if (entries.includes(undefined))
      process.emitWarning('with this version of Nitro, actors start only with the first request', 'TroupeWarning')
    const imports = entries.flatMap(entry => (entry === undefined ? [] : `import(${JSON.stringify(entry)})`))
    return `export default () => { ${imports.join('; ')} }`
  }
}

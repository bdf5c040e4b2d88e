// What describes an application, and the packages and options that several have in common.
export type Files = Readonly<Record<string, string | object>>

interface Named {
  readonly name: string
  /** Troupe's warning. Without this there must be none. */
  readonly warns?: RegExp
}
/** Runs the application's tests. */
export interface TestMode extends Named {
  readonly test: string
}
/** Starts the development server, and edits the price and `.env` while it runs. */
export interface DevelopmentMode extends Named {
  /** A command that serves on `$PORT`. */
  readonly develop: string
  /** Whether routes see an edit of `.env` without an edit of the code. */
  readonly watchesEnv?: true
}
/** Builds and starts the server, stops it during a step, and then builds and starts it again. */
export interface ProductionMode extends Named {
  readonly build: string
  /** A command whose own process serves on `$PORT`. */
  readonly serve: string
  /** The folder in which `serve` runs, if it is not the application's. */
  readonly from?: string
  /** What the server prints after SIGTERM. */
  readonly closes?: string
}
/** Moves the output out of reach of the project's sources and packages, and starts it there. It is the last mode. */
export interface MovedMode extends Named {
  readonly build: string
  readonly output: string
  /** The bound on the size of `output`, as `du` counts it. */
  readonly maxMegabytes: number
  /** Runs in the folder to which `output` has moved. */
  readonly serve: string
}
export type Mode = TestMode | DevelopmentMode | ProductionMode | MovedMode

export interface Project {
  readonly name: string
  /** `$TROUPE` in a file stands for the start of a tarball's address. */
  readonly files: Files
  readonly usesPnpm?: true
  /** The application's folder in a workspace. */
  readonly folder?: string
  /** Whether `/` is a page that adds to the same cart. */
  readonly hasPage?: true
  /** Whether a handler refuses `/carts/ID/gold` with an exception of the framework. */
  readonly refuses?: true
  readonly modes: readonly Mode[]
}

export const below = (folder: string, files: Files): Files =>
  Object.fromEntries(Object.entries(files).map(([path, text]) => [`${folder}/${path}`, text]))

export const BASICS = {
  '@troupe/actors': '$TROUPE/actors.tgz',
  '@troupe/ring': '$TROUPE/ring.tgz',
  '@types/node': '26.6.6',
  typescript: '5.9.3',
}
export const LODASH = { lodash: '4.18.1', '@types/lodash': '4.17.28' }
export const REACT = { react: '19.3.1', 'react-dom': '19.3.1', '@types/react': '19.3.4' }
export const VITE = { vite: '8.4.5' }
export const VITEST = { vitest: '5.1.1' }
export const VITEST_CONFIG: Files = {
  'vitest.config.ts':
    'export default { resolve: { tsconfigPaths: true }, test: { globals: true, testTimeout: 60_000 } }',
}
export const BUNDLER_OPTIONS = {
  target: 'es2022',
  module: 'esnext',
  moduleResolution: 'bundler',
  strict: true,
  skipLibCheck: true,
}
export const ALIAS = { paths: { '@/*': ['./src/*'] } }

// Tells a build from a server. A build runs the server's start hooks when it prerenders pages, often in other processes.

const VARIABLE = 'TROUPE_BUILD'

/** A plugin calls this when its tool builds. */
export function markBuild(): void {
  process.env[VARIABLE] = '1'
}

export const isBuild = (): boolean =>
  process.env[VARIABLE] !== undefined || process.env['NEXT_PHASE'] === 'phase-production-build'

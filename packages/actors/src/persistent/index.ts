// The public names of @troupe/actors/persistent. No file inside imports this one.
export { postgres, sqlite } from '../store/description.ts'
export type { PostgresOptions, StoreDescription } from '../store/description.ts'
export type { StoreHealth } from '../store/health.ts'
export { backupStore } from '../store/sql/backup.ts'
export { copyStore } from '../store/sql/copy.ts'
export type { CopyResult } from '../store/sql/copy.ts'
export { postgresSchema } from '../store/sql/postgres-schema.ts'

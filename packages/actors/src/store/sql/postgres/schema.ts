// The SQL that creates a PostgreSQL store, or brings it up to date, from the numbered migrations.
//
// Invariant: it is safe to repeat, and to run beside nodes and beside a backup.
import { checkOptions } from '../../../client/check-options.ts'
import { checkSchema } from '../../description.ts'
import { format1 } from './format-1.ts'
import { format2 } from './format-2.ts'
import { format3 } from './format-3.ts'
import { INDEX_TABLES, indexes } from './index-schema.ts'
import { jointCommit } from './joint-commit.ts'
import { nodeTables } from './nodes.ts'
import { processTables } from './processes-schema.ts'
import { rebindRoutines } from './renamed-schema.ts'

/** Returns the SQL of one migration. `s` is the quoted name of the schema. */
export type Migration = (s: string) => string

const FORMAT_2: readonly Migration[] = [format2, jointCommit, nodeTables, indexes, processTables]

export const POSTGRES_MIGRATIONS: readonly Migration[] = [format1, s => FORMAT_2.map(part => part(s)).join(''), format3]

export const quoted = (schema: string): string => `"${checkSchema(schema)}"`

/** Returns the SQL of all migrations, without the checks that make it safe to run. */
export const definitionsOf = (schema: string): string => POSTGRES_MIGRATIONS.map(each => each(quoted(schema))).join('')

/**
 * A block that lets the table `store`, which has no primary key, be updated while it is published. It gives up behind
 * the lock of a backup, as most databases do not need it.
 */
export const allowPublication = (s: string): string => `declare
    usual_timeout text := current_setting('lock_timeout');
  begin
    if (select relreplident from pg_catalog.pg_class where oid = to_regclass('${s}.store')) = 'd' then
      set local lock_timeout = '500ms';
      alter table ${s}.store replica identity full;
      perform set_config('lock_timeout', usual_timeout, true);
    end if;
  exception when lock_not_available or insufficient_privilege then null;
  end;`

/**
 * Returns the SQL that applies all missing migrations. It is one statement under an advisory lock, so nodes that start
 * together run it one at a time, and none leaves a step half done.
 */
export function migrationSql(schema: string, migrations: readonly Migration[]): string {
  const s = quoted(schema)
  const steps = migrations.map(
    (migration, done) => `  if stored_format < ${done + 1} then
    execute $migration$${migration(s)}$migration$;
  end if;`,
  )
  // query the catalog tables directly: a lookup such as to_regclass may answer from a cache that predates the lock
  return `do $troupe$
declare
  stored_format int := 0;
begin
  perform pg_advisory_xact_lock(hashtextextended('troupe migration of ${schema}', 0));
  if not exists (select from pg_catalog.pg_namespace where nspname = '${schema}') then
    create schema ${s};
  end if;
  if exists (select from pg_catalog.pg_tables where schemaname = '${schema}' and tablename = 'store') then
    execute 'select format from ${s}.store' into strict stored_format;
  end if;
  ${rebindRoutines(schema, definitionsOf(schema))}
${steps.join('\n')}
  ${allowPublication(s)}
  if stored_format < ${migrations.length} then
    execute 'update ${s}.store set format = ${migrations.length}';
  end if;
end $troupe$;
`
}

/**
 * Returns the SQL that creates a store's tables in PostgreSQL, migrates them to this release, or adapts them to a renamed
 * schema. Use it if the nodes' role may not create tables: an administrator runs it, and may safely repeat it. With
 * `role`, it also grants that role the privileges that a node needs.
 */
export function postgresSchema(options: { schema?: string | undefined; role?: string | undefined } = {}): string {
  checkOptions('postgresSchema', options, { schema: 'string', role: 'string' })
  const { schema = 'troupe', role } = options
  const sql = migrationSql(schema, POSTGRES_MIGRATIONS)
  if (role === undefined) return sql
  const s = quoted(schema)
  const to = `to "${role.replaceAll('"', '""')}"`
  const tableNames = [
    'actor',
    'entry',
    'receipt',
    'message',
    'writer',
    'session',
    'cluster',
    'node',
    'process',
    'key_lock',
    ...INDEX_TABLES,
  ].map(table => `${s}.${table}`)
  return `${sql}grant usage on schema ${s} ${to};
grant select, update (origin) on ${s}.store ${to};
grant select, insert, update, delete on ${tableNames.join(', ')} ${to};
grant usage, select, update on sequence ${s}.counter ${to};
grant execute on all routines in schema ${s} ${to};
`
}

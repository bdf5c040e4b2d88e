// Finds and mends the routines of a store whose schema has been renamed. PostgreSQL keeps their bodies as text, so they
// would go on using the tables of the earlier name, which may be another store's by now.
//
// Invariants:
// - In a routine of Troupe's, only the schema's name is quoted and followed by a dot, or by the end of a string.
// - Routines of the application that share the schema are never touched.

/** Matches the name of any schema in a routine, as an SQL string. */
const SCHEMA_PATTERN = `'"[a-z0-9_]+"(?=[.''])'`

/** Selects the `oid` of each routine that names another schema than its own. `definitions`: the SQL of all migrations. */
export function strayRoutines(schema: string, definitions: string): string {
  const created = definitions.matchAll(/create (?:function|procedure) "\w+"\.(\w+)\(\s*(\w+(?= ))?/g)
  const signatures = Array.from(created, ([, name, firstParameter = '']) => `('${name}', '${firstParameter}')`)
  return `select p.oid from pg_catalog.pg_proc p join pg_catalog.pg_namespace n on n.oid = pronamespace
    where nspname = '${schema}' and prosrc <> regexp_replace(prosrc, ${SCHEMA_PATTERN}, '"${schema}"', 'g')
      and (proname::text, proargnames[1]) in (${signatures.join(', ')})`
}

/** A block that points those routines at their own schema. They keep their owners and privileges. */
export const rebindRoutines = (schema: string, definitions: string): string => `declare
    stray oid;
  begin
    for stray in ${strayRoutines(schema, definitions)}
    loop
      execute regexp_replace(pg_get_functiondef(stray), ${SCHEMA_PATTERN}, '"${schema}"', 'g');
    end loop;
  end;`

// Grants what a migration adds to each role that may write states, as its nodes need that from the migration on.

/** `s` is the quoted name of the schema. */
export function grantToWriters(s: string, tables: readonly string[], routines: readonly string[]): string {
  const list = (names: readonly string[]): string => names.map(name => `${s}.${name}`).join(', ')
  const onTables = `execute 'grant select, insert, update, delete on ${list(tables)} to ' || writer;`
  return `
do $$
declare
  writer text;
begin
  for writer in select case when grantee = 0 then 'public' else grantee::regrole::text end
    from pg_catalog.pg_class, aclexplode(coalesce(relacl, acldefault('r', relowner)))
    where oid = '${s}.actor'::regclass and privilege_type = 'UPDATE'
  loop
    ${tables.length > 0 ? onTables : ''}
    execute 'grant execute on routine ${list(routines)} to ' || writer;
  end loop;
end $$;
`
}

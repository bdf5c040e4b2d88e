// The part of SQLite's format 2 that holds indexes. README.md explains the tables.
//
// Invariants:
// - Triggers mark each key whose state changes as stale, so no writer can forget to, not even an earlier release. A
//   commit that brings the key's fields clears the mark in the same transaction.
// - The triggers exist exactly while `index_group` has a row, as they slow down the writes of all groups.

const TRIGGERS = [
  { name: 'index_insert', event: 'insert', row: 'new', condition: 'new.state is not null' },
  { name: 'index_update', event: 'update of state', row: 'new', condition: 'true' },
  { name: 'index_delete', event: 'delete', row: 'old', condition: 'old.state is not null' },
]

export const CREATE_TRIGGERS: string = TRIGGERS.map(
  ({ name, event, row, condition }) => `
create trigger if not exists ${name} after ${event} on actor
when exists (select 1 from index_group where grp = ${row}.grp) and ${condition}
begin
  insert into index_key values (${row}.grp, ${row}.key, 'stale', null, null)
    on conflict (grp, key) do update set status = 'stale', error = null;
end;`,
).join('')

export const DROP_TRIGGERS: string = TRIGGERS.map(({ name }) => `drop trigger if exists ${name};`).join('')

export const INDEX_TABLES: string = `
create table index_group (
  grp text primary key, definition text not null, used_at integer not null, unscanned integer not null, next_key text not null
) strict, without rowid;

create table index_key (
  grp text not null, key text not null, status text not null, error text, fields text,
  primary key (grp, key)
) strict, without rowid;
create index index_key_status on index_key (grp, status, key, error) where status <> 'current';

create table index_entry (
  grp text not null, field text not null, value text not null, key text not null,
  primary key (grp, field, value, key)
) strict, without rowid;
`

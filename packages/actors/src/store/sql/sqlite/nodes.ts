// The part of format 2 that holds the table of nodes in SQLite (runtime/membership/node-table.ts).
//
// Invariant: this is a stored format, so it never changes once it is released.

export const NODE_TABLES = `
create table cluster (id text not null, counter integer not null, link_key text not null) strict;
insert into cluster values ('', 0, '');
create table node (
  id text primary key, role text not null, addresses text not null, process text not null
) strict, without rowid;
`

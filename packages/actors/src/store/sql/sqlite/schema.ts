// The tables of a SQLite store, as numbered migrations. README.md explains the columns.
//
// Invariants:
// - This is a stored format, so a released migration never changes. Add a migration instead.
// - Large values come last in their row, so that reading the other columns follows no overflow pages.
import { INDEX_TABLES } from './index-schema.ts'
import { NODE_TABLES } from './nodes.ts'
import { PROCESS_TABLES } from './processes-schema.ts'

/** SQLite's `application_id` in the file header ("TrSt"), which distinguishes a Troupe store from other databases. */
export const APPLICATION_ID = 0x54725374

const FORMAT_1 = `
create table store (
  id text not null, format integer not null, oldest_format integer not null, counter integer not null, origin text
) strict;
insert into store values (lower(hex(randomblob(16))), 0, 1, 0, null);

create table actor (
  grp text not null, key text not null,
  epoch integer not null, version integer not null, status text, expires integer, state text,
  primary key (grp, key)
) strict;
create index actor_status on actor (grp, status, key) where expires is null;
create index actor_expires on actor (expires) where expires is not null;

create table entry (
  grp text not null, key text not null, name text not null, value text not null,
  primary key (grp, key, name)
) strict;

create table receipt (
  grp text not null, key text not null, name text not null, expires integer not null, value text not null,
  primary key (grp, key, name)
) strict;
create index receipt_expires on receipt (expires);

create table message (
  grp text not null, key text not null, name text not null, kind text not null,
  due integer not null, ready integer not null, wake integer not null,
  tries integer not null, rule text, error text, body text not null,
  primary key (grp, key, name)
) strict;
create index message_ready on message (grp, key, kind, ready, name);
create index message_wake on message (grp, wake);
create index message_failing on message (grp, key, name) where tries > 0;

create table writer (
  id text primary key, batch integer not null, seen integer not null, verdicts text not null
) strict, without rowid;
`

const FORMAT_2 = [NODE_TABLES, INDEX_TABLES, PROCESS_TABLES].join('')

export const SQLITE_MIGRATIONS: readonly string[] = [FORMAT_1, FORMAT_2]

// The tables of processes.ts, a part of format 2. The queue of a key is in the order of `ticket`.
export const PROCESS_TABLES = `
create table process (
  id text primary key, cluster text not null, pid text not null,
  first_beat integer not null, beat integer not null, alone integer not null, seen integer not null
) strict, without rowid;

create table key_lock (
  ticket integer primary key, grp text not null, key text not null, process text not null, thread integer not null,
  pinned integer not null, expires integer not null,
  unique (grp, key, process, thread)
) strict;
`

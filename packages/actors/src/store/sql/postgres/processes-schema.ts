// The tables and routines of processes.ts, a part of format 2.
//
// Invariants:
// - Times are those of the database, so the clocks of the processes do not matter.
// - No commit waits for the disk or a standby. One that is lost looks like a lapse, which the processes handle.
// - One lock serializes all changes, so that no request slips in ahead of one that has been granted.
import { PINNED_PLANS, READ_COMMITTED } from './format-2.ts'
import { grantToWriters } from './grants.ts'

const begin = (s: string): string => `${READ_COMMITTED}
  set local synchronous_commit = off;
  perform pg_advisory_xact_lock(hashtextextended('troupe processes of ${s}', 0));`

const tables = (s: string): string => `
create table ${s}.process (
  id text collate "C" primary key, cluster text not null, pid text not null,
  first_beat bigint not null, beat bigint not null, alone boolean not null, seen timestamptz not null
) with (fillfactor = 10);

create table ${s}.key_lock (
  grp text collate "C", key text collate "C", process text collate "C", thread int,
  ticket bigint not null, pinned boolean not null, expires timestamptz not null,
  primary key (grp, key, process, thread)
) with (fillfactor = 50);
`

const renew = (s: string): string => `
create procedure ${s}.renew_process(r jsonb, retention_ms int, inout result json default null) language plpgsql as $$
declare
  new_beat bigint := r->'beat';
  inserted_at bigint;
begin
  ${begin(s)}
  insert into ${s}.process as p
    values (r->>'id', r->>'cluster', r->>'pid', new_beat, new_beat, (r->'isAlone')::boolean, now())
    on conflict (id) do update set beat = new_beat, alone = excluded.alone, seen = now() where p.beat < new_beat;
  select first_beat into inserted_at from ${s}.process where id = r->>'id';
  delete from ${s}.process where r->'remove' @> jsonb_build_array(jsonb_build_object('id', id, 'beat', beat))
    or inserted_at = new_beat and seen < now() - retention_ms * interval '1 ms';
  if found then delete from ${s}.key_lock where process not in (select id from ${s}.process); end if;
  -- nobody could renew while the server was down
  result := json_build_object('firstBeat', inserted_at, 'others', array(
    select json_build_object('id', id, 'pid', pid, 'beat', beat, 'isAlone', alone,
      'ageMs', 1000 * extract(epoch from now() - greatest(seen, pg_postmaster_start_time())))
    from ${s}.process where cluster <> r->>'cluster'));
  commit;
end $$;
`

const lock = (s: string): string => `
-- Returns, for each request {group, key, action, ms}, the head of the key's queue, its epoch, and whether it has messages.
create function ${s}.apply_locks(batch jsonb) returns json language plpgsql ${PINNED_PLANS} as $$
declare
  process_id text collate "C" := batch->>'process';
  thread_id int := batch->'thread';
  now_ms bigint := batch->'now';
  answers json[] := '{}';
  r record;
begin
  for r in select * from jsonb_to_recordset(batch->'requests') as given("group" text, key text, action text, ms int) loop
    if r.action = 'unlock' then
      delete from ${s}.key_lock where grp = r."group" and key = r.key and process = process_id and thread = thread_id;
    else
      insert into ${s}.key_lock values (r."group", r.key, process_id, thread_id,
          nextval('${s}.counter'), r.action = 'pin', now() + r.ms * interval '1 ms')
        on conflict (grp, key, process, thread) do update set pinned = excluded.pinned, expires = excluded.expires;
    end if;
    if (batch->'evicts')::boolean then
      delete from ${s}.key_lock where grp = r."group" and key = r.key and expires < now();
    end if;
    answers := array_append(answers, json_build_object(
      'queue', array(select json_build_object('process', process, 'thread', thread, 'isPinned', pinned)
        from ${s}.key_lock where grp = r."group" and key = r.key order by ticket limit 2),
      'epoch', coalesce((select epoch from ${s}.actor where grp = r."group" and key = r.key), 0),
      'hasMessages', r.action = 'pin' and exists (select from ${s}.message
        where grp = r."group" and key = r.key and kind in ('reminder', 'tell') and ready <= now_ms)));
  end loop;
  return to_json(answers);
end $$;

create procedure ${s}.lock_keys(batch jsonb, inout result json default null) language plpgsql as $$
begin
  ${begin(s)}
  result := ${s}.apply_locks(batch);
  commit;
end $$;
`

export const processTables = (s: string): string =>
  tables(s) +
  renew(s) +
  lock(s) +
  grantToWriters(s, ['process', 'key_lock'], ['renew_process', 'apply_locks', 'lock_keys'])

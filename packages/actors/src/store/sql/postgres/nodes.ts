// The part of format 2 that holds the table of nodes in PostgreSQL (runtime/membership/node-table.ts).
//
// Invariants:
// - This is a stored format, so it never changes once it is released.
// - `cluster` gets its row with the first check-in, so that a logical replica starts with empty tables.
import { BEGIN_DURABLY } from './format-2.ts'

export const nodeTables = (s: string): string => `
create table ${s}.cluster (
  singleton boolean primary key check (singleton), id text not null, counter bigint not null, link_key text not null
);
create table ${s}.node (id text primary key, role text not null, addresses jsonb not null, process text not null);

create procedure ${s}.check_in(request jsonb, inout result json default null) language plpgsql as $$
declare
  me text := request->>'id';
  enter jsonb := request->'enter';
  renew jsonb := request->'renew';
  claim jsonb := request->'claim';
  latest ${s}.cluster;
begin
  ${BEGIN_DURABLY}
  if pg_is_in_recovery() then raise 'the server is a standby' using errcode = '25006'; end if;
  -- callers that have given up must not pile up behind a commit that waits for a standby
  set local lock_timeout = '1s';
  if enter is not null then
    insert into ${s}.cluster select true, '', 0, '' where not exists (select from ${s}.cluster) on conflict do nothing;
  end if;
  if coalesce(renew, claim) is not null then select * into latest from ${s}.cluster for update; end if;
  if enter is not null then
    insert into ${s}.node values (me, enter->>'role', enter->'addresses', enter->>'process') on conflict do nothing;
  end if;
  if exists (select from ${s}.node where id = me) then
    if (claim->'counter')::bigint = latest.counter then
      -- the server makes the key, as a parameter could end up in its log
      update ${s}.cluster set counter = counter + 1, id = claim->>'cluster',
        link_key = replace(concat(gen_random_uuid(), gen_random_uuid()), '-', '') where singleton;
      update ${s}.node set role = claim->>'role' where id = me;
      delete from ${s}.node where id <> me and role <> 'joining';
    elsif renew->>'cluster' = latest.id then
      update ${s}.cluster set counter = counter + 1 where singleton;
      update ${s}.node set role = renew->>'role' where id = me and role <> renew->>'role';
      delete from ${s}.node where id <> me and renew->'ended' ? id;
    end if;
  end if;
  select json_build_object('cluster', coalesce(max(id), ''), 'counter', coalesce(max(counter), 0),
    'key', coalesce(max(link_key), ''), 'rows', (select coalesce(json_agg(n), '[]') from ${s}.node n))
  into result from ${s}.cluster;
  commit;
end $$;
`

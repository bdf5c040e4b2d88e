// The part of PostgreSQL's format 2 that holds indexes. README.md explains the tables.
//
// Invariants:
// - Each routine that writes states ends with `indexBatch`. Those of format 1 are replaced by ones that do, so an
//   earlier release marks its keys as stale. A trigger would slow down the commits of all groups.
// - A key's fields change only while its row in `actor` is locked. Its entries are exactly those fields.
// - A scan starts only after the batches that may have seen an earlier definition have ended.
import { walkSql } from '../index-queries.ts'
import { applyBatch, applyStates } from './format-1.ts'
import { indexBatch, PINNED_PLANS, READ_COMMITTED } from './format-2.ts'
import { grantToWriters } from './grants.ts'

export const INDEX_TABLES: readonly string[] = ['index_group', 'index_key', 'index_entry']

const tables = (s: string): string => `
create table ${s}.index_group (
  grp text collate "C" primary key, definition text not null, used_at bigint not null, unscanned bigint not null,
  next_key text collate "C" not null
) with (fillfactor = 10);

create table ${s}.index_key (
  grp text collate "C", key text collate "C", status text collate "C" not null, error text, fields jsonb,
  primary key (grp, key)
) with (fillfactor = 80);
create index index_key_status on ${s}.index_key (grp, status, key) where status <> 'current';

create table ${s}.index_entry (
  grp text collate "C", field text collate "C", value text collate "C", key text collate "C",
  primary key (grp, field, value, key)
);
`

const put = (s: string): string => `
create function ${s}.index_put(g text, k text, given jsonb, new_status text, new_error text)
returns void language plpgsql as $$
declare
  new_fields jsonb := nullif(given, 'null');
  old_fields jsonb;
  old_status text;
  e record;
begin
  select fields, status into old_fields, old_status from ${s}.index_key where grp = g and key = k;
  if old_fields is distinct from new_fields then
    for e in select * from jsonb_each_text(old_fields) where value is distinct from new_fields->>key loop
      delete from ${s}.index_entry where grp = g and field = e.key and value = e.value and key = k;
    end loop;
    insert into ${s}.index_entry
      select g, key, value, k from jsonb_each_text(new_fields) where value is distinct from old_fields->>key
      on conflict do nothing;
  elsif coalesce(old_status, 'current') = new_status and new_error is null then
    return;
  end if;
  if new_fields is null and new_status = 'current' then
    delete from ${s}.index_key where grp = g and key = k;
  else
    insert into ${s}.index_key values (g, k, new_status, new_error, new_fields)
      on conflict (grp, key) do update set status = excluded.status, error = excluded.error, fields = excluded.fields;
  end if;
end $$;
`

const batch = (s: string): string => `
-- Brings a group's index up to date with the stored commits of a batch. Without verdicts, all are stored.
create function ${s}.index_batch(g text, def text, ops jsonb, verdicts bigint[]) returns void language plpgsql as $$
declare
  no_fields jsonb := jsonb_build_object('definition', def, 'fields', null);
  op jsonb;
begin
  -- most commits of runs have no fields and have had none, and this one query leaves those out
  for op in select given from (select jsonb_array_elements(ops) as given, unnest(verdicts) as verdict) applied
    where coalesce(verdict, 1) > 0 and case when given->'index' = no_fields and not given ? 'others'
      then (select true from ${s}.index_key where grp = g and key = given->>'key') else true end
  loop
    if op->'others' is not null then perform ${s}.index_batch(g, def, op->'others', null); end if;
    continue when coalesce(op->>'group', op->>0) <> g;
    if jsonb_typeof(op) = 'array' then op := jsonb_build_object('key', op->1, 'state', '', 'index', op->6); end if;
    if op->'index' <> 'null' then
      perform ${s}.index_put(g, op->>'key', op#>'{index,fields}',
        case when op#>>'{index,definition}' = def then 'current' else 'stale' end, null);
    elsif op ? 'state' then
      insert into ${s}.index_key as stored values (g, op->>'key', 'stale')
        on conflict (grp, key) do update set status = 'stale', error = null where stored.status <> 'stale';
    elsif (op->'forget')::boolean then
      perform ${s}.index_put(g, op->>'key', null, 'current', null);
    end if;
  end loop;
end $$;
${applyBatch(s, { create: 'create or replace', afterWrites: indexBatch(s, 'batch') })}
${applyStates(s, { create: 'create or replace', afterWrites: indexBatch(s, 'states') })}`

const WALK_BOUNDS = ['$1', '$2', '$3', '$4', '$5', '$6'] as const

const walk = (s: string): string => `
-- A function, so that no statistics can make the planner read and sort a whole range. Its low estimate of rows
-- keeps the queries that call it below the cost from which they would be compiled (jit).
create function ${s}.index_walk(text, text, text, text, text, bigint, is_reverse boolean)
returns setof text language plpgsql stable rows 1 ${PINNED_PLANS} as $$
begin
  if is_reverse then return query ${walkSql(`${s}.`, WALK_BOUNDS, true)};
  else return query ${walkSql(`${s}.`, WALK_BOUNDS, false)};
  end if;
end $$;
`

/** A procedure, and the function that does its work. A procedure with settings of its own could not commit. */
const maintenance = (s: string, name: string, parameters: readonly string[], body: string): string => `
create function ${s}.apply_${name}(${parameters.join(', ')}, out result json)
language plpgsql ${PINNED_PLANS} set lock_timeout = '2s' as $$
${body} $$;

create procedure ${s}.${name}(${parameters.join(', ')}, inout result json default null) language plpgsql as $$
begin
  ${READ_COMMITTED}
  result := ${s}.apply_${name}(${parameters.map((_, at) => `$${at + 1}`).join(', ')});
  set local synchronous_commit = off; -- if this commit is lost, so are all later ones, and the work is done again
  commit;
end $$;
`

const INDEX_ID = ['g text', 'def text']

const reset = (s: string): string => `declare
  total bigint := (select greatest(1, count(*)) from ${s}.actor where grp = g and expires is null);
begin
  perform from ${s}.index_group where grp = g for update; -- waits for the repairs by the earlier definition
  insert into ${s}.index_group values (g, def, now_ms, total, '')
    on conflict (grp) do update set definition = def, used_at = now_ms, unscanned = total, next_key = '';
end`

const renew = (s: string): string => `begin
  update ${s}.index_group set used_at = now_ms where grp = g and definition = def;
end`

/** Selects the transactions of the batches that are writing. Each holds its writer's advisory lock. */
const runningBatches = (s: string): string => `select virtualtransaction from pg_locks group by 1
      having bool_or(locktype = 'advisory') and bool_or(relation = '${s}.actor'::regclass and mode = 'RowExclusiveLock')`

const scan = (s: string): string => `declare
  from_key text collate "C";
  to_key text collate "C";
  batches text[];
begin
  select next_key into from_key from ${s}.index_group
    where grp = g and definition = def and unscanned > 0 for no key update;
  if not found then return; end if;
  if from_key = '' then
    batches := array(${runningBatches(s)});
    while exists (select from pg_locks where virtualtransaction = any (batches)) loop
      if clock_timestamp() > now() + interval '500 ms' then return; end if;
      perform pg_sleep(0.005);
    end loop;
  end if;
  to_key := coalesce((select key from ${s}.actor where grp = g and key >= from_key order by key offset max_keys limit 1), end_key);
  -- in the order of the keys, in which batches lock them too
  insert into ${s}.index_key
    select g, key, 'stale' from ${s}.actor where grp = g and key >= from_key and key < to_key and state is not null
    union select g, key, 'stale' from ${s}.index_key where grp = g and key >= from_key and key < to_key
    order by 2
    on conflict (grp, key) do update set status = 'stale', error = null;
  update ${s}.index_group
    set next_key = to_key, unscanned = case when to_key = end_key then 0 else greatest(1, unscanned - max_keys) end
    where grp = g;
  result := to_json(from_key);
end`

/** The SQL that locks the key `k`, and reads its state. It goes on to the next key if a batch has the lock. */
const lockKey = (s: string): string => `select state::text, version into stored from ${s}.actor
      where grp = g and key = k for no key update skip locked;
    if not found then
      -- the first commit of a key that has no row must not write its fields meanwhile
      perform from ${s}.index_key where grp = g and key = k for update skip locked;
      continue when not found or exists (select from ${s}.actor where grp = g and key = k);
    end if;`

const repair = (s: string): string => `declare
  item jsonb;
  k text collate "C";
  stored record;
begin
  perform from ${s}.index_group where grp = g and definition = def for key share;
  if not found then return; end if;
  for item in select jsonb_array_elements(repairs) loop
    k := item->>'key';
    ${lockKey(s)}
    continue when stored.state is distinct from item->>'state' or coalesce(stored.version, 0) <> (item->'version')::int;
    perform ${s}.index_put(g, k, item->'fields',
      case when item->>'error' is null then 'current' else 'failed' end, item->>'error');
  end loop;
end`

const expire = (s: string): string => `declare
  g text collate "C";
  k text collate "C";
  stored record;
  total int := 0;
begin
  -- a node whose clock is far ahead must not delete what the others still need
  select grp into g from ${s}.index_group
    where used_at <= least(now_ms, extract(epoch from now()) * 1000) - retention_ms limit 1 for update skip locked;
  for k in select key from ${s}.index_key where grp = g order by key limit max_keys loop
    ${lockKey(s)}
    perform ${s}.index_put(g, k, null, 'current', null);
    total := total + 1;
  end loop;
  update ${s}.index_group set definition = '', unscanned = 1 where grp = g;
  delete from ${s}.index_group where grp = g and not exists (select from ${s}.index_key where grp = g);
  result := to_json(total);
end`

const procedures = (s: string): string =>
  maintenance(s, 'index_reset', [...INDEX_ID, 'now_ms bigint'], reset(s)) +
  maintenance(s, 'index_renew', [...INDEX_ID, 'now_ms bigint'], renew(s)) +
  maintenance(s, 'index_scan', [...INDEX_ID, 'max_keys int', 'end_key text'], scan(s)) +
  maintenance(s, 'index_repair', [...INDEX_ID, 'repairs jsonb'], repair(s)) +
  maintenance(s, 'index_expire', ['now_ms bigint', 'retention_ms bigint', 'max_keys int'], expire(s))

const grants = (s: string): string => grantToWriters(s, INDEX_TABLES, ['index_batch', 'index_put'])

export const indexes = (s: string): string =>
  [tables, put, batch, walk, procedures, grants].map(part => part(s)).join('')

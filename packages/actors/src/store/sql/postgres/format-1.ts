// The first migration of a PostgreSQL store: its tables and routines. README.md explains the columns.
//
// Invariants:
// - This is a stored format, so a released migration never changes, nor do the numbers in it. Add a migration instead.
// - Each procedure commits before it answers, so a client that stalls holds no lock.
// - The planner can choose only the intended index for each statement, because a plan that was made for an empty table
//   may be cached while the table grows.

/**
 * The SQLSTATE that a procedure raises when the database has lost a batch that it had confirmed, as after a restore.
 */
export const REWOUND_CODE = 'TR001'
/** The message with which a procedure refuses a batch while another session has its writer's lock. */
export const STILL_RUNNING = 'an earlier attempt of this batch is still running'

const tables = (s: string): string => `
create table ${s}.store (id text not null, format int not null, oldest_format int not null, origin text);
insert into ${s}.store values (replace(gen_random_uuid()::text, '-', ''), 0, 1, null);
-- Numbers epochs, tells and events. It must keep a cache of 1, or two sessions would not count in one order.
create sequence ${s}.counter;

-- Values are json, which keeps their text. jsonb would return the keys of objects in another order.
create table ${s}.actor (
  grp text collate "C", key text collate "C",
  epoch bigint not null, version int not null, status text collate "C", expires bigint, state json,
  primary key (grp, key)
) with (fillfactor = 80);
create index actor_status on ${s}.actor (grp, status, key) where expires is null;
create index actor_expires on ${s}.actor (expires) where expires is not null;

create table ${s}.entry (
  grp text collate "C", key text collate "C", name text collate "C", value json not null,
  primary key (grp, key, name)
);

create table ${s}.receipt (
  grp text collate "C", key text collate "C", name text collate "C", expires bigint not null, value json not null,
  primary key (grp, key, name)
);
create index receipt_expires on ${s}.receipt (expires);

-- Its rows come and go quickly, so it is vacuumed by their number, however large it is.
create table ${s}.message (
  grp text collate "C", key text collate "C", name text collate "C", kind text collate "C" not null,
  due bigint not null, ready bigint not null, wake bigint not null,
  tries int not null, rule text, error text, body json not null,
  primary key (grp, key, name)
) with (autovacuum_vacuum_scale_factor = 0, autovacuum_vacuum_threshold = 50000);
-- The next two conditions hold for every row. They keep the planner from using these indexes to find a row by name.
create index message_ready on ${s}.message (grp, key, kind, ready, name) where ready is not null;
create index message_wake on ${s}.message (grp, wake) where wake is not null;
create index message_failing on ${s}.message (grp, key, name) where tries > 0;

create table ${s}.writer (
  id text collate "C" primary key, batch bigint not null, seen bigint not null, verdicts bigint[] not null
) with (fillfactor = 10);

-- The processes that have the store open.
create table ${s}.session (id text collate "C" primary key, seen timestamptz not null);
`

const BY_INDEX = `set enable_seqscan = off set enable_bitmapscan = off set enable_sort = off set jit = off
set plan_cache_mode = force_generic_plan set lock_timeout = '2s'`

/**
 * The SQL that takes a lock on the id of a batch's sender, so that a batch and its retry never run at once. The lock
 * ends with the transaction, so it works through a pooler.
 */
export const lockWriter = (
  s: string,
): string => `if not pg_try_advisory_xact_lock(hashtextextended('${s}' || writer_id, 0)) then
    raise '${STILL_RUNNING}' using errcode = 'lock_not_available';
  end if;`

const DURABLY = `if current_setting('synchronous_commit') = 'off' then set local synchronous_commit = on; end if;`

const applyCommit = (s: string): string => `
-- Stores one commit, and returns its verdict: the key's epoch, or -1 if the key has another owner.
-- PostgreSQL prepares each expression again in each transaction, so the usual commit evaluates as few as it can.
create function ${s}.apply_commit(op jsonb, now_ms bigint) returns bigint language plpgsql as $$
declare
  g text collate "C" := op->>'group';
  k text collate "C" := op->>'key';
  verdict bigint := op->'epoch';
  new_state json := op->>'state';
  list jsonb := op->'rows';
begin
  if verdict <> 0 and new_state is not null then
    update ${s}.actor
      set version = coalesce((op->'version')::int, 0), status = op->>'status', expires = null, state = new_state
      where grp = g and key = k and epoch = verdict;
  elsif new_state is not null then
    insert into ${s}.actor
      values (g, k, nextval('${s}.counter'), coalesce((op->'version')::int, 0), op->>'status', null, new_state)
      on conflict do nothing returning epoch into verdict;
  elsif verdict = 0 then
    insert into ${s}.actor values (g, k, nextval('${s}.counter'), 0, null, now_ms + 86400000, null)
      on conflict do nothing returning epoch into verdict;
  elsif (op->'forget')::boolean then
    update ${s}.actor set version = 0, status = null, expires = now_ms + 86400000, state = null
      where grp = g and key = k and epoch = verdict;
  else
    -- the row stays locked, so no claim can come between this check and the writes below
    update ${s}.actor set expires = case when expires is not null then now_ms + 86400000 end
      where grp = g and key = k and epoch = verdict;
  end if;
  if not found then return -1; end if;

  if (op->'forget')::boolean then
    delete from ${s}.entry where grp = g and key = k;
    delete from ${s}.message where grp = g and key = k and kind = 'reminder';
  end if;
  for i in 0 .. coalesce(jsonb_array_length(list), 0) - 1 loop
    if list->i->>1 is null then
      delete from ${s}.entry where grp = g and key = k and name = list->i->>0;
    else
      insert into ${s}.entry values (g, k, list->i->>0, (list->i->>1)::json)
        on conflict (grp, key, name) do update set value = excluded.value;
    end if;
  end loop;
  if op ?| '{receipts,messages,tells,events}' then perform ${s}.apply_lists(g, k, op, now_ms); end if;
  return verdict;
end $$;
`

const applyLists = (s: string): string => `
create function ${s}.apply_lists(g text, k text, op jsonb, now_ms bigint) returns void language plpgsql as $$
declare
  list jsonb;
  item jsonb;
begin
  list := op->'receipts';
  for i in 0 .. coalesce(jsonb_array_length(list), 0) - 1 loop
    item := list->i;
    insert into ${s}.receipt values (g, k, item->>'name', (item->'expires')::bigint, (item->>'value')::json)
      on conflict (grp, key, name) do update set expires = excluded.expires, value = excluded.value;
  end loop;

  list := op->'messages';
  for i in 0 .. coalesce(jsonb_array_length(list), 0) - 1 loop
    perform ${s}.change_message(g, k, list->i);
  end loop;

  list := op->'tells';
  for i in 0 .. coalesce(jsonb_array_length(list), 0) - 1 loop
    item := list->i;
    insert into ${s}.message values (item->>'group', item->>'key', '~' || lpad(nextval('${s}.counter')::text, 19, '0'),
      'tell', now_ms, 0, now_ms + 2000, 0, null, null, (item->>'body')::json);
  end loop;

  list := op->'events';
  for i in 0 .. coalesce(jsonb_array_length(list), 0) - 1 loop
    insert into ${s}.message values (g, k, '~' || lpad(nextval('${s}.counter')::text, 19, '0'),
      'event', now_ms, 0, now_ms + 2000, 0, null, null, (list->>i)::json);
  end loop;
end $$;
`

const changeMessage = (s: string): string => `
create function ${s}.change_message(g text, k text, change jsonb) returns void language plpgsql as $$
declare
  n text collate "C" := change->>'name';
  due_ms bigint := change->'due';
begin
  case change->>'kind'
  when 'delete' then
    delete from ${s}.message where grp = g and key = k and name = n;
  when 'fail' then
    update ${s}.message set tries = (change->'tries')::int, error = change->>'error',
        ready = (change->'retryAt')::bigint, wake = (change->'retryAt')::bigint
      where grp = g and key = k and name = n;
  when 'remind' then
    if (change->'keepTime')::boolean then
      update ${s}.message set body = (change->>'body')::json
        where grp = g and key = k and name = n and rule is not distinct from change->>'rule';
      if found then return; end if;
    end if;
    insert into ${s}.message values (g, k, n, 'reminder', due_ms, due_ms, coalesce((change->'wake')::bigint, due_ms),
        0, change->>'rule', null, (change->>'body')::json)
      on conflict (grp, key, name) do update set due = excluded.due, ready = excluded.ready, wake = excluded.wake,
        tries = 0, rule = excluded.rule, error = null, body = excluded.body;
  end case;
end $$;
`

const readInbox = (s: string): string => `
create function ${s}.read_inbox(g text, k text, now_ms bigint) returns json language plpgsql stable as $$
declare
  messages json[] := '{}';
  more boolean := false;
  wanted text collate "C";
  m record;
  taken int;
  bytes bigint;
begin
  if exists (select from ${s}.message where grp = g and key = k) then
    foreach wanted in array array['event', 'reminder', 'tell'] loop
      taken := 0;
      bytes := 0;
      for m in select kind, name, body::text, due, rule, tries from ${s}.message
        where grp = g and key = k and kind = wanted and ready <= now_ms order by ready, name limit 100
      loop
        messages := array_append(messages, to_json(m));
        taken := taken + 1;
        bytes := bytes + octet_length(m.body);
        exit when bytes >= 4194304;
      end loop;
      more := more or taken = 100 or bytes >= 4194304;
    end loop;
  end if;
  return json_build_object('kind', 'inbox', 'messages', messages, 'more', more);
end $$;
`

const readAnswer = (s: string): string => `
create function ${s}.read_claim(g text, k text, verdict bigint, now_ms bigint) returns json language plpgsql stable as $$
declare
  a ${s}.actor;
  receipts json[] := '{}';
  r record;
  bytes bigint := 0;
begin
  if verdict > 0 then select * into a from ${s}.actor where grp = g and key = k; end if;
  for r in select name, value::text, expires from ${s}.receipt
    where grp = g and key = k and expires + 0 > now_ms order by name limit 64
  loop
    receipts := array_append(receipts, to_json(r));
    bytes := bytes + octet_length(r.value);
    exit when bytes >= 4194304;
  end loop;
  return json_build_object('kind', 'claimed', 'epoch', verdict,
    'state', a.state::text, 'version', coalesce(a.version, 0), 'status', a.status, 'inbox', ${s}.read_inbox(g, k, now_ms),
    'receipts', receipts, 'moreReceipts', cardinality(receipts) = 64 or bytes >= 4194304);
end $$;

create function ${s}.read_answer(op jsonb, verdict bigint, now_ms bigint) returns json language plpgsql stable as $$
declare
  g text collate "C" := op->>'group';
  k text collate "C" := op->>'key';
  found_value text;
begin
  case op->>'kind'
  when 'claim' then return ${s}.read_claim(g, k, verdict, now_ms);
  when 'inbox' then return ${s}.read_inbox(g, k, now_ms);
  when 'row' then
    select value into found_value from ${s}.entry where grp = g and key = k and name = op->>'name';
  when 'receipt' then
    select value into found_value from ${s}.receipt
      where grp = g and key = k and name = op->>'name' and expires + 0 > now_ms;
  end case;
  return json_build_object('kind', 'value', 'value', found_value);
end $$;
`

/** The last part of `apply_batch`: it answers the claims and reads, after all writes. */
const collectAnswers = (s: string): string => `  for i in 0 .. jsonb_array_length(ops) - 1 loop
    answer := null;
    if ops->i->>'kind' <> 'commit' then
      answer := ${s}.read_answer(ops->i, results[i + 1], now_ms);
      bytes := bytes + octet_length(answer::text);
      -- This gets the batch halved. One that is stored must never be rejected, as its halves would be stored again.
      if bytes > 134217728 and i > 0 and not is_repeat then
        raise 'the answer to this batch is too large' using errcode = 'program_limit_exceeded';
      end if;
    end if;
    answers := array_append(answers, answer);
  end loop;`

/** How a later format makes its own edition of a routine that nodes of this format call. */
interface Edition {
  readonly create: 'create' | 'create or replace'
  /** Statements that run once `results` has the verdicts of `ops`. */
  readonly afterWrites: string
}
const ORIGINAL: Edition = { create: 'create', afterWrites: '' }

export const applyBatch = (s: string, { create, afterWrites }: Edition = ORIGINAL): string => `
-- Returns [verdicts, answers]. The answer to a commit is null or missing, as its verdict says all.
${create} function ${s}.apply_batch(writer_id text, batch_number bigint, after_number bigint, now_ms bigint, ops jsonb)
returns json language plpgsql ${BY_INDEX} as $$
declare
  last ${s}.writer;
  is_repeat boolean;
  has_reads boolean := false;
  results bigint[] := '{}';
  verdict bigint;
  answers json[] := '{}';
  answer json;
  bytes bigint := 0;
  op jsonb;
begin
  ${lockWriter(s)}
  select * into last from ${s}.writer where id = writer_id;
  if coalesce(last.batch, 0) < after_number then
    if pg_is_in_recovery() then
      raise 'this server is a standby that lags behind' using errcode = 'read_only_sql_transaction';
    end if;
    raise 'the database has lost commits that it had confirmed' using errcode = '${REWOUND_CODE}';
  elsif last.batch > batch_number then
    raise 'this is a late copy of an old batch' using errcode = 'object_not_in_prerequisite_state';
  end if;

  is_repeat := coalesce(last.batch = batch_number, false);
  if is_repeat then
    results := last.verdicts;
  else
    for i in 0 .. jsonb_array_length(ops) - 1 loop
      op := ops->i;
      if op->>'kind' = 'commit' then
        results := array_append(results, ${s}.apply_commit(op, now_ms));
        continue;
      end if;
      has_reads := true;
      verdict := 0;
      if op->>'kind' = 'claim' then
        update ${s}.actor set epoch = nextval('${s}.counter'),
            expires = case when expires is not null then now_ms + 86400000 end
          where grp = op->>'group' and key = op->>'key' returning epoch into verdict;
      end if;
      results := array_append(results, coalesce(verdict, 0));
    end loop;${afterWrites}
    if 0 <> any (results) then
      insert into ${s}.writer values (writer_id, batch_number, now_ms, results)
        on conflict (id) do update set batch = excluded.batch, seen = excluded.seen, verdicts = excluded.verdicts;
    end if;
  end if;

  if not has_reads and not is_repeat then return json_build_array(results, answers); end if;
${collectAnswers(s)}
  return json_build_array(results, answers);
end $$;
`

const exchange = (s: string): string => `
create procedure ${s}.exchange(
  writer_id text, batch_number bigint, after_number bigint, now_ms bigint, ops jsonb, inout result json default null
) language plpgsql as $$
begin
  ${DURABLY}
  result := ${s}.apply_batch(writer_id, batch_number, after_number, now_ms, ops);
  commit;
end $$;
`

export const applyStates = (s: string, { create, afterWrites }: Edition = ORIGINAL): string => `
-- The short path, for commits that only replace the state of stored keys. Each is [group, key, epoch, version, status,
-- state]. Returns the verdicts, or null if this is not plainly the writer's next batch: then it must be rolled back.
${create} function ${s}.apply_states(writer_id text, batch_number bigint, after_number bigint, now_ms bigint, ops jsonb)
returns bigint[] language plpgsql ${BY_INDEX} as $$
declare
  results bigint[] := '{}';
  op jsonb;
begin
  ${lockWriter(s)}
  for i in 0 .. jsonb_array_length(ops) - 1 loop
    op := ops->i;
    update ${s}.actor set version = (op->3)::int, status = op->>4, expires = null, state = (op->>5)::json
      where grp = op->>0 and key = op->>1 and epoch = (op->2)::bigint;
    results := array_append(results, case when found then (op->2)::bigint else -1 end);
  end loop;${afterWrites}
  update ${s}.writer set batch = batch_number, seen = now_ms, verdicts = results
    where id = writer_id and batch = after_number;
  return case when found then results end;
end $$;
`

const commitStates = (s: string): string => `
create procedure ${s}.commit_states(
  writer_id text, batch_number bigint, after_number bigint, now_ms bigint, ops jsonb, inout result json default null
) language plpgsql as $$
begin
  ${DURABLY}
  result := to_json(${s}.apply_states(writer_id, batch_number, after_number, now_ms, ops));
  if result is null then rollback; else commit; end if;
end $$;
`

const sweep = (s: string): string => `
-- Returns, for each group, the keys of the messages that it has taken. It waits for no lock, so it joins no deadlock.
create function ${s}.take_due(groups jsonb, now_ms bigint, again_ms bigint, max_rows int)
returns json language plpgsql ${BY_INDEX} as $$
declare
  result json[] := '{}';
  due_rows tid[];
  keys json;
begin
  for i in 0 .. jsonb_array_length(groups) - 1 loop
    keys := '[]';
    if exists (select from ${s}.message where grp = groups->>i and wake <= now_ms) then
      due_rows := array(select ctid from ${s}.message where grp = groups->>i and wake <= now_ms
        order by wake limit max_rows for update skip locked);
      with taken as (update ${s}.message set wake = again_ms where ctid = any (due_rows) returning key)
      select coalesce(json_agg(key), '[]') into keys from taken;
    end if;
    result := array_append(result, keys);
  end loop;
  return to_json(result);
end $$;

create procedure ${s}.sweep(groups jsonb, now_ms bigint, again_ms bigint, max_rows int, inout result json default null)
language plpgsql as $$
begin
  result := ${s}.take_due(groups, now_ms, again_ms, max_rows);
  set local synchronous_commit = off; -- if this commit is lost, a key is woken twice
  commit;
end $$;
`

const expire = (s: string): string => `
create function ${s}.delete_expired(now_ms bigint, writer_retention_ms bigint, max_rows int)
returns int language plpgsql ${BY_INDEX} as $$
declare
  -- a node whose clock is far ahead must not delete what the others still need
  cutoff bigint := least(now_ms, (extract(epoch from now()) * 1000)::bigint);
  receipts int;
  actors int;
  writers int;
begin
  delete from ${s}.receipt where ctid = any (array(
    select ctid from ${s}.receipt where expires <= cutoff order by expires limit max_rows for update skip locked));
  get diagnostics receipts = row_count;
  delete from ${s}.actor where ctid = any (array(
    select ctid from ${s}.actor where expires <= cutoff order by expires limit max_rows for update skip locked));
  get diagnostics actors = row_count;
  delete from ${s}.writer where ctid = any (array(
    select ctid from ${s}.writer where seen <= cutoff - writer_retention_ms limit max_rows for update skip locked));
  get diagnostics writers = row_count;
  delete from ${s}.session where ctid = any (array(
    select ctid from ${s}.session where seen < now() - interval '1 hour' limit max_rows for update skip locked));
  return receipts + actors + writers;
end $$;

create procedure ${s}.expire(now_ms bigint, writer_retention_ms bigint, max_rows int, inout result int default null)
language plpgsql as $$
begin
  result := ${s}.delete_expired(now_ms, writer_retention_ms, max_rows);
  commit;
end $$;
`

const routines = [
  applyCommit,
  applyLists,
  changeMessage,
  readInbox,
  readAnswer,
  applyBatch,
  exchange,
  applyStates,
  commitStates,
  sweep,
  expire,
]
export const format1 = (s: string): string => [tables, ...routines].map(part => part(s)).join('')

// The second migration of a PostgreSQL store. It only adds routines, so nodes that know format 1 go on calling theirs.
//
// Invariants:
// - This is a stored format, so it never changes once it is released, nor do the numbers in it.
// - Each procedure runs at `read committed`, whatever the default is, and commits before it answers.
// - A batch that reports anything stored writes to the log, so its commit waits for the synchronous standbys.
// - No statement of a queue has to start at the head of an index, where an open snapshot keeps the dead entries.
import { lockWriter, REWOUND_CODE } from './format-1.ts'

/** The verdict of an operation that has met a lock, and has changed nothing. */
export const BLOCKED = -2

export const PINNED_PLANS = `set enable_seqscan = off set enable_bitmapscan = off set enable_sort = off set jit = off
set plan_cache_mode = force_generic_plan`
export const BY_INDEX: string = `${PINNED_PLANS} set lock_timeout = '100ms'`

/** The groups that `ops` name, as a JSON array: in a general batch, and in one of states only. */
const GROUPS_OF = {
  batch: `jsonb_path_query_array(ops, '$[*].group') || jsonb_path_query_array(ops, '$[*].others[*].group')`,
  states: `jsonb_path_query_array(ops, '$[*][0]')`,
} as const

/** The SQL that updates the indexes, once `results` has the verdicts of `ops`. Without an index, it is one lookup. */
export const indexBatch = (s: string, kind: 'batch' | 'states'): string => `
  perform ${s}.index_batch(grp, definition, ops, results) from ${s}.index_group
    where grp >= '' and (select ${GROUPS_OF[kind]}) ? grp;`

/** The level cannot change in the transaction of the CALL, which has a snapshot already. */
export const READ_COMMITTED = `if current_setting('transaction_isolation') <> 'read committed' then
    commit;
    set transaction isolation level read committed;
  end if;`

/** A cancelled wait for a standby shows only in a warning. The usual settings cost a single expression. */
export const BEGIN_DURABLY: string = `if current_setting('transaction_isolation') <> 'read committed'
    or current_setting('synchronous_commit') = 'off' or current_setting('client_min_messages') = 'error'
  then
    ${READ_COMMITTED}
    if current_setting('synchronous_commit') = 'off' then set local synchronous_commit = on; end if;
    set local client_min_messages = warning;
  end if;`

/**
 * The id of a writer's row while it records that batch. It changes with every 128th batch, as a lookup visits all
 * versions of a row that an open snapshot keeps under one id.
 */
const rowId = (batch: string): string =>
  `case when ${batch} < 128 then writer_id else writer_id || ' ' || (1000000000000000 + ${batch} / 128) end`

/** The end of a query that finds a writer's row, under whichever id it has. */
export const writerRow = (s: string, writer: string): string =>
  `from ${s}.writer where id between ${writer} and ${writer} || ' :' order by id desc limit 1`

const readInbox = (s: string): string => `
-- The operation's "from" has, for each kind, a [ready, name] before which the caller knows that there is no message.
create function ${s}.read_inbox_2(op jsonb, now_ms bigint) returns json language plpgsql stable as $$
declare
  g text collate "C" := op->>'group';
  k text collate "C" := op->>'key';
  messages json[] := '{}';
  more boolean := false;
  wanted text collate "C";
  m record;
  taken int;
  bytes bigint;
begin
  if op ? 'names' then
    for wanted in select jsonb_array_elements_text(op->'names') loop
      select kind, name, body::text, due, rule, tries into m from ${s}.message where grp = g and key = k and name = wanted;
      if found then messages := array_append(messages, to_json(m)); end if;
    end loop;
  else
    foreach wanted in array array['event', 'reminder', 'tell'] loop
      taken := 0;
      bytes := 0;
      for m in select kind, name, body::text, due, rule, tries from ${s}.message
        where grp = g and key = k and kind = wanted and ready <= now_ms
          and (ready, name) >= ((op->'from'->wanted->0)::bigint, op->'from'->wanted->>1)
        order by ready, name limit 100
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

/** The SQL that applies the operation `op`, and sets `verdict`. */
const applyOperation = (s: string): string => `if op ? 'others' then
          verdict := ${s}.apply_joint_commit(op, now_ms);
        elsif op->>'kind' = 'commit' then
          verdict := ${s}.apply_commit(op, now_ms);
        else
          has_reads := true;
          verdict := 0;
          if op->>'kind' = 'claim' then
            update ${s}.actor set epoch = nextval('${s}.counter'),
                expires = case when expires is not null then now_ms + 86400000 end
              where grp = op->>'group' and key = op->>'key' returning epoch into verdict;
          end if;
        end if;`

/** The SQL that stores the `bulkRows` of all commits that are not fenced. They are rows to set, each name once. */
const putBulkRows = (s: string): string => `if ops @? '$[*].bulkRows' then
        insert into ${s}.entry select g, k, pair->>0, (pair->>1)::json from (
            select given->>'group' as g, given->>'key' as k, jsonb_array_elements(given->'bulkRows') as pair
            from (select jsonb_array_elements(ops) as given, unnest(results) as epoch) applied where epoch > 0) pairs
          on conflict (grp, key, name) do update set value = excluded.value;
      end if;`

/** The part of `apply_batch_2` that applies a new batch, and records its verdicts. */
const applyOperations = (s: string): string => `if skips_blocked then
      lock table ${s}.actor in row exclusive mode; -- a lock on the whole table is an outage, and is reported as one
      perform set_config('lock_timeout', (1 + 100 / (1 + jsonb_array_length(ops)))::text, true);
    end if;
    for i in 0 .. jsonb_array_length(ops) - 1 loop
      op := ops->i;
      if not skips_blocked then
        ${applyOperation(s)}
      else begin
        ${applyOperation(s)}
        exception when lock_not_available or deadlock_detected then verdict := ${BLOCKED};
      end; end if;
      results := array_append(results, coalesce(verdict, 0));
    end loop;
    if 0 <> any (results) then
      ${putBulkRows(s)}${indexBatch(s, 'batch')}
      update ${s}.writer set id = ${rowId('batch_number')},
        batch = batch_number, seen = now_ms, verdicts = results where id = last.id;
      if not found then insert into ${s}.writer values (${rowId('batch_number')}, batch_number, now_ms, results); end if;
    end if;`

/** The SQL that adds the `answer` of operation `i` to `bytes`. */
export const checkAnswerSize = `bytes := bytes + octet_length(answer::text);
      -- This gets the batch halved. One that is stored must never be rejected, as its halves would be stored again.
      if bytes > 134217728 and i > 0 and not is_repeat then
        raise 'the answer to this batch is too large' using errcode = 'program_limit_exceeded';
      end if;`

/** The SQL that locks the batch's writer, checks its record, and sets `last` and `is_repeat`. */
export const findWriter = (s: string): string => `${lockWriter(s)}
  select * into last ${writerRow(s, 'writer_id')};
  if coalesce(last.batch, 0) < after_number then
    if pg_is_in_recovery() then
      raise 'this server is a standby that lags behind' using errcode = 'read_only_sql_transaction';
    end if;
    raise 'the database has lost commits that it had confirmed' using errcode = '${REWOUND_CODE}';
  elsif last.batch > batch_number then
    raise 'this is a late copy of an old batch' using errcode = 'object_not_in_prerequisite_state';
  end if;

  is_repeat := coalesce(last.batch = batch_number, false);`

/** The part of `apply_batch_2` that answers the claims and reads, after all writes. */
const collectAnswers = (s: string): string => `for i in 0 .. jsonb_array_length(ops) - 1 loop
    answer := null;
    if ops->i->>'kind' <> 'commit' and results[i + 1] >= 0 then
      answer := case when ops->i ?| '{from,names}' then ${s}.read_inbox_2(ops->i, now_ms)
        else ${s}.read_answer(ops->i, results[i + 1], now_ms) end;
      ${checkAnswerSize}
    end if;
    answers := array_append(answers, answer);
  end loop;`

/** The part of `apply_batch_2` that makes a batch which has only read wait for the standbys. A row lock is logged. */
export const awaitStandbys = (
  s: string,
): string => `if current_setting('synchronous_standby_names') <> '' and (is_repeat or 0 = all (results)) then
    if is_repeat or exists (select from unnest(answers) a
      where coalesce(a->>'value', a#>>'{messages,0}', a#>>'{inbox,messages,0}', a#>>'{receipts,0}') is not null)
    then
      perform from ${s}.writer where id = last.id for update;
      if not found then perform from ${s}.store for key share; end if;
    end if;
  end if;`

export const BATCH = 'writer_id text, batch_number bigint, after_number bigint, now_ms bigint, ops jsonb'

const exchange = (s: string): string => `
-- Returns [verdicts, answers]. With skips_blocked, each operation is a subtransaction, which a lock fails alone.
create function ${s}.apply_batch_2(${BATCH}, skips_blocked boolean)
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
  ${findWriter(s)}
  if is_repeat then
    results := last.verdicts;
  else
    ${applyOperations(s)}
  end if;

  if not has_reads and not is_repeat then return json_build_array(results, answers); end if;
  ${collectAnswers(s)}
  ${awaitStandbys(s)}
  return json_build_array(results, answers);
end $$;

create procedure ${s}.exchange_2(${BATCH}, skips_blocked boolean, inout result json default null)
language plpgsql as $$
begin
  ${BEGIN_DURABLY}
  result := ${s}.apply_batch_2(writer_id, batch_number, after_number, now_ms, ops, skips_blocked);
  commit;
end $$;
`

const commitStates = (s: string): string => `
-- The short path, with the arguments and the result of apply_states.
create function ${s}.apply_states_2(${BATCH})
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
  end loop;${indexBatch(s, 'states')}
  update ${s}.writer set id = ${rowId('batch_number')},
      batch = batch_number, seen = now_ms, verdicts = results
    where id = ${rowId('after_number')} and batch = after_number;
  return case when found then results end;
end $$;

create procedure ${s}.commit_states_2(${BATCH}, inout result json default null)
language plpgsql as $$
begin
  ${BEGIN_DURABLY}
  result := to_json(${s}.apply_states_2(writer_id, batch_number, after_number, now_ms, ops));
  if result is null then rollback; else commit; end if;
end $$;
`

const readWakes = (s: string): string => `
-- Returns, for each range {group, from, limit, isParked}, its messages as [address, key, wake].
create function ${s}.read_wakes(ranges jsonb, now_ms bigint, earliest bigint)
returns json language plpgsql stable ${BY_INDEX} as $$
declare
  result json[] := '{}';
  entries json[];
  r record;
  m record;
begin
  for r in select * from jsonb_to_recordset(ranges) as given("group" text, "from" bigint, "limit" int, "isParked" boolean) loop
    if r."isParked" then
      entries := '{}';
      while cardinality(entries) < r."limit" loop
        select ctid as address, key, wake into m from ${s}.message
          where grp = r."group" and wake >= r."from" and wake < earliest order by wake limit 1;
        exit when not found;
        entries := array_append(entries, json_build_array(m.address, m.key, m.wake));
        r."from" := m.wake + 1;
      end loop;
    else
      entries := array(select json_build_array(ctid, key, wake) from ${s}.message
        where grp = r."group" and wake between r."from" and now_ms order by wake limit r."limit");
    end if;
    result := array_append(result, to_json(entries));
  end loop;
  return to_json(result);
end $$;
`

const changeWakes = (s: string): string => `
-- Each change is [address, key, wake, group, new wake]. Returns the keys of those that it has made. It waits for no row.
create function ${s}.apply_wakes(changes jsonb) returns json language plpgsql ${BY_INDEX} set enable_indexscan = off as $$
declare
  keys jsonb[] := '{}';
  taken jsonb;
  change jsonb;
begin
  for i in 0 .. jsonb_array_length(changes) - 1 loop
    change := changes->i;
    update ${s}.message set wake = (change->4)::bigint where ctid = (
      select ctid from ${s}.message
        where ctid = (change->>0)::tid and key = change->>1 and wake = (change->2)::bigint and grp = change->>3
        for update skip locked)
      returning jsonb_build_object('group', grp, 'key', key) into taken;
    if found and taken is distinct from keys[cardinality(keys)] then keys := array_append(keys, taken); end if;
  end loop;
  return to_json(keys);
end $$;

create procedure ${s}.change_wakes(changes jsonb, inout result json default null) language plpgsql as $$
begin
  ${READ_COMMITTED}
  result := ${s}.apply_wakes(changes);
  set local synchronous_commit = off; -- if this commit is lost, a key is woken twice
  commit;
end $$;
`

/** The SQL that deletes a page of a table's expired rows, adds them to `total`, and moves the variable `TABLE_from`. */
const deleteExpired = (s: string, table: string): string => `with deleted as (
    delete from ${s}.${table} where ctid = any (array(select ctid from ${s}.${table}
      where expires between ${table}_from and cutoff order by expires limit max_rows for update skip locked))
    returning expires)
  select total + count(*), coalesce(max(expires), cutoff) into total, ${table}_from from deleted;`

const EXPIRY = 'now_ms bigint, writer_retention_ms bigint, max_rows int, receipt_from bigint, actor_from bigint'

const expire = (s: string): string => `
-- Returns the number of deleted rows, and the receipt_from and actor_from at which to go on.
create function ${s}.delete_expired_2(${EXPIRY})
returns json language plpgsql ${BY_INDEX} as $$
declare
  -- a node whose clock is far ahead must not delete what the others still need
  cutoff bigint := least(now_ms, (extract(epoch from now()) * 1000)::bigint);
  total int := 0;
  writers int := 0;
begin
  ${deleteExpired(s, 'receipt')}
  ${deleteExpired(s, 'actor')}
  if total < max_rows then -- these two tables are scanned, so they wait for the last page
    delete from ${s}.writer where ctid = any (array(
      select ctid from ${s}.writer where seen <= cutoff - writer_retention_ms limit max_rows for update skip locked));
    get diagnostics writers = row_count;
    delete from ${s}.session where ctid = any (array(
      select ctid from ${s}.session where seen < now() - interval '1 hour' limit max_rows for update skip locked));
  end if;
  return json_build_array(total + writers, receipt_from, actor_from);
end $$;

create procedure ${s}.expire_2(${EXPIRY}, inout result json default null)
language plpgsql as $$
begin
  ${READ_COMMITTED}
  result := ${s}.delete_expired_2(now_ms, writer_retention_ms, max_rows, receipt_from, actor_from);
  set local synchronous_commit = off; -- if this commit is lost, the rows expire again
  commit;
end $$;
`

export const format2 = (s: string): string =>
  [readInbox, exchange, commitStates, readWakes, changeWakes, expire].map(part => part(s)).join('')

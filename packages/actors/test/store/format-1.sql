-- A store of format 1, from pg_dump, with the content of sample.ts. This file never changes.
SET statement_timeout = 0;
SET lock_timeout = 0;
SET idle_in_transaction_session_timeout = 0;
SET client_encoding = 'UTF8';
SET standard_conforming_strings = on;
SELECT pg_catalog.set_config('search_path', '', false);
SET check_function_bodies = false;
SET xmloption = content;
SET client_min_messages = warning;
SET row_security = off;
CREATE SCHEMA troupe;
CREATE FUNCTION troupe.apply_batch(writer_id text, batch_number bigint, after_number bigint, now_ms bigint, ops jsonb) RETURNS json
    LANGUAGE plpgsql
    SET enable_seqscan TO 'off'
    SET enable_bitmapscan TO 'off'
    SET enable_sort TO 'off'
    SET jit TO 'off'
    SET plan_cache_mode TO 'force_generic_plan'
    SET lock_timeout TO '2s'
    AS $$
declare
  last "troupe".writer;
  is_repeat boolean;
  results bigint[] := '{}';
  verdict bigint;
  answers json[] := '{}';
  answer json;
  bytes bigint := 0;
  op jsonb;
begin
  if not pg_try_advisory_xact_lock(hashtextextended('"troupe"' || writer_id, 0)) then
    raise 'an earlier attempt of this batch is still running' using errcode = 'lock_not_available';
  end if;
  select * into last from "troupe".writer where id = writer_id;
  if coalesce(last.batch, 0) < after_number then
    if pg_is_in_recovery() then
      raise 'this server is a standby that lags behind' using errcode = 'read_only_sql_transaction';
    end if;
    raise 'the database has lost commits that it had confirmed' using errcode = 'TR001';
  elsif last.batch > batch_number then
    raise 'this is a late copy of an old batch' using errcode = 'object_not_in_prerequisite_state';
  end if;
  is_repeat := coalesce(last.batch = batch_number, false);
  if is_repeat then
    results := last.verdicts;
  else
    for i in 0 .. jsonb_array_length(ops) - 1 loop
      op := ops->i;
      verdict := 0;
      if op->>'kind' = 'commit' then
        verdict := "troupe".apply_commit(op, now_ms);
      elsif op->>'kind' = 'claim' then
        update "troupe".actor set epoch = nextval('"troupe".counter'),
            expires = case when expires is not null then now_ms + 86400000 end
          where grp = op->>'group' and key = op->>'key' returning epoch into verdict;
      end if;
      results := array_append(results, coalesce(verdict, 0));
    end loop;
    if 0 <> any (results) then
      insert into "troupe".writer values (writer_id, batch_number, now_ms, results)
        on conflict (id) do update set batch = excluded.batch, seen = excluded.seen, verdicts = excluded.verdicts;
    end if;
  end if;
  for i in 0 .. jsonb_array_length(ops) - 1 loop
    answer := null;
    if ops->i->>'kind' <> 'commit' then
      answer := "troupe".read_answer(ops->i, results[i + 1], now_ms);
      bytes := bytes + octet_length(answer::text);
      -- This gets the batch halved. One that is stored must never be rejected, as its halves would be stored again.
      if bytes > 134217728 and i > 0 and not is_repeat then
        raise 'the answer to this batch is too large' using errcode = 'program_limit_exceeded';
      end if;
    end if;
    answers := array_append(answers, answer);
  end loop;
  return json_build_array(results, answers);
end $$;
CREATE FUNCTION troupe.apply_commit(op jsonb, now_ms bigint) RETURNS bigint
    LANGUAGE plpgsql
    AS $$
declare
  g text collate "C" := op->>'group';
  k text collate "C" := op->>'key';
  verdict bigint := op->'epoch';
  new_state json := op->>'state';
  new_version int := case when new_state is null then 0 else coalesce((op->'version')::int, 0) end;
  new_status text := case when new_state is not null then op->>'status' end;
  new_expires bigint := case when new_state is null then now_ms + 86400000 end;
  forgets boolean := coalesce((op->'forget')::boolean, false);
begin
  if verdict = 0 then
    insert into "troupe".actor values (g, k, nextval('"troupe".counter'), new_version, new_status, new_expires, new_state)
      on conflict do nothing returning epoch into verdict;
  elsif new_state is not null or forgets then
    update "troupe".actor set version = new_version, status = new_status, expires = new_expires, state = new_state
      where grp = g and key = k and epoch = verdict;
  else
    -- the row stays locked, so no claim can come between this check and the writes below
    update "troupe".actor set expires = case when expires is not null then new_expires end
      where grp = g and key = k and epoch = verdict;
  end if;
  if not found then return -1; end if;
  if forgets then
    delete from "troupe".entry where grp = g and key = k;
    delete from "troupe".message where grp = g and key = k and kind = 'reminder';
  end if;
  perform "troupe".apply_lists(g, k, op, now_ms);
  return verdict;
end $$;
CREATE FUNCTION troupe.apply_lists(g text, k text, op jsonb, now_ms bigint) RETURNS void
    LANGUAGE plpgsql
    AS $$
declare
  list jsonb;
  item jsonb;
begin
  list := op->'rows';
  for i in 0 .. coalesce(jsonb_array_length(list), 0) - 1 loop
    item := list->i;
    if item->>1 is null then
      delete from "troupe".entry where grp = g and key = k and name = item->>0;
    else
      insert into "troupe".entry values (g, k, item->>0, (item->>1)::json)
        on conflict (grp, key, name) do update set value = excluded.value;
    end if;
  end loop;
  list := op->'receipts';
  for i in 0 .. coalesce(jsonb_array_length(list), 0) - 1 loop
    item := list->i;
    insert into "troupe".receipt values (g, k, item->>'name', (item->'expires')::bigint, (item->>'value')::json)
      on conflict (grp, key, name) do update set expires = excluded.expires, value = excluded.value;
  end loop;
  list := op->'messages';
  for i in 0 .. coalesce(jsonb_array_length(list), 0) - 1 loop
    perform "troupe".change_message(g, k, list->i);
  end loop;
  list := op->'tells';
  for i in 0 .. coalesce(jsonb_array_length(list), 0) - 1 loop
    item := list->i;
    insert into "troupe".message values (item->>'group', item->>'key', '~' || lpad(nextval('"troupe".counter')::text, 19, '0'),
      'tell', now_ms, 0, now_ms + 2000, 0, null, null, (item->>'body')::json);
  end loop;
  list := op->'events';
  for i in 0 .. coalesce(jsonb_array_length(list), 0) - 1 loop
    insert into "troupe".message values (g, k, '~' || lpad(nextval('"troupe".counter')::text, 19, '0'),
      'event', now_ms, 0, now_ms + 2000, 0, null, null, (list->>i)::json);
  end loop;
end $$;
CREATE FUNCTION troupe.apply_states(writer_id text, batch_number bigint, after_number bigint, now_ms bigint, ops jsonb) RETURNS bigint[]
    LANGUAGE plpgsql
    SET enable_seqscan TO 'off'
    SET enable_bitmapscan TO 'off'
    SET enable_sort TO 'off'
    SET jit TO 'off'
    SET plan_cache_mode TO 'force_generic_plan'
    SET lock_timeout TO '2s'
    AS $$
declare
  results bigint[] := '{}';
  op jsonb;
begin
  if not pg_try_advisory_xact_lock(hashtextextended('"troupe"' || writer_id, 0)) then
    raise 'an earlier attempt of this batch is still running' using errcode = 'lock_not_available';
  end if;
  for i in 0 .. jsonb_array_length(ops) - 1 loop
    op := ops->i;
    update "troupe".actor set version = (op->3)::int, status = op->>4, expires = null, state = (op->>5)::json
      where grp = op->>0 and key = op->>1 and epoch = (op->2)::bigint;
    results := array_append(results, case when found then (op->2)::bigint else -1 end);
  end loop;
  update "troupe".writer set batch = batch_number, seen = now_ms, verdicts = results
    where id = writer_id and batch = after_number;
  return case when found then results end;
end $$;
CREATE FUNCTION troupe.change_message(g text, k text, change jsonb) RETURNS void
    LANGUAGE plpgsql
    AS $$
declare
  n text collate "C" := change->>'name';
  due_ms bigint := change->'due';
begin
  case change->>'kind'
  when 'delete' then
    delete from "troupe".message where grp = g and key = k and name = n;
  when 'fail' then
    update "troupe".message set tries = (change->'tries')::int, error = change->>'error',
        ready = (change->'retryAt')::bigint, wake = (change->'retryAt')::bigint
      where grp = g and key = k and name = n;
  when 'remind' then
    if (change->'keepTime')::boolean then
      update "troupe".message set body = (change->>'body')::json
        where grp = g and key = k and name = n and rule is not distinct from change->>'rule';
      if found then return; end if;
    end if;
    insert into "troupe".message values (g, k, n, 'reminder', due_ms, due_ms, coalesce((change->'wake')::bigint, due_ms),
        0, change->>'rule', null, (change->>'body')::json)
      on conflict (grp, key, name) do update set due = excluded.due, ready = excluded.ready, wake = excluded.wake,
        tries = 0, rule = excluded.rule, error = null, body = excluded.body;
  end case;
end $$;
CREATE PROCEDURE troupe.commit_states(IN writer_id text, IN batch_number bigint, IN after_number bigint, IN now_ms bigint, IN ops jsonb, INOUT result json DEFAULT NULL::json)
    LANGUAGE plpgsql
    AS $$
begin
  if current_setting('synchronous_commit') = 'off' then set local synchronous_commit = on; end if;
  result := to_json("troupe".apply_states(writer_id, batch_number, after_number, now_ms, ops));
  if result is null then rollback; else commit; end if;
end $$;
CREATE FUNCTION troupe.delete_expired(now_ms bigint, writer_retention_ms bigint, max_rows integer) RETURNS integer
    LANGUAGE plpgsql
    SET enable_seqscan TO 'off'
    SET enable_bitmapscan TO 'off'
    SET enable_sort TO 'off'
    SET jit TO 'off'
    SET plan_cache_mode TO 'force_generic_plan'
    SET lock_timeout TO '2s'
    AS $$
declare
  -- a node whose clock is far ahead must not delete what the others still need
  cutoff bigint := least(now_ms, (extract(epoch from now()) * 1000)::bigint);
  receipts int;
  actors int;
  writers int;
begin
  delete from "troupe".receipt where ctid = any (array(
    select ctid from "troupe".receipt where expires <= cutoff order by expires limit max_rows for update skip locked));
  get diagnostics receipts = row_count;
  delete from "troupe".actor where ctid = any (array(
    select ctid from "troupe".actor where expires <= cutoff order by expires limit max_rows for update skip locked));
  get diagnostics actors = row_count;
  delete from "troupe".writer where ctid = any (array(
    select ctid from "troupe".writer where seen <= cutoff - writer_retention_ms limit max_rows for update skip locked));
  get diagnostics writers = row_count;
  delete from "troupe".session where ctid = any (array(
    select ctid from "troupe".session where seen < now() - interval '1 hour' limit max_rows for update skip locked));
  return receipts + actors + writers;
end $$;
CREATE PROCEDURE troupe.exchange(IN writer_id text, IN batch_number bigint, IN after_number bigint, IN now_ms bigint, IN ops jsonb, INOUT result json DEFAULT NULL::json)
    LANGUAGE plpgsql
    AS $$
begin
  if current_setting('synchronous_commit') = 'off' then set local synchronous_commit = on; end if;
  result := "troupe".apply_batch(writer_id, batch_number, after_number, now_ms, ops);
  commit;
end $$;
CREATE PROCEDURE troupe.expire(IN now_ms bigint, IN writer_retention_ms bigint, IN max_rows integer, INOUT result integer DEFAULT NULL::integer)
    LANGUAGE plpgsql
    AS $$
begin
  result := "troupe".delete_expired(now_ms, writer_retention_ms, max_rows);
  commit;
end $$;
CREATE FUNCTION troupe.read_answer(op jsonb, verdict bigint, now_ms bigint) RETURNS json
    LANGUAGE plpgsql STABLE
    AS $$
declare
  g text collate "C" := op->>'group';
  k text collate "C" := op->>'key';
  found_value text;
begin
  case op->>'kind'
  when 'claim' then return "troupe".read_claim(g, k, verdict, now_ms);
  when 'inbox' then return "troupe".read_inbox(g, k, now_ms);
  when 'row' then
    select value into found_value from "troupe".entry where grp = g and key = k and name = op->>'name';
  when 'receipt' then
    select value into found_value from "troupe".receipt
      where grp = g and key = k and name = op->>'name' and expires + 0 > now_ms;
  end case;
  return json_build_object('kind', 'value', 'value', found_value);
end $$;
CREATE FUNCTION troupe.read_claim(g text, k text, verdict bigint, now_ms bigint) RETURNS json
    LANGUAGE plpgsql STABLE
    AS $$
declare
  a "troupe".actor;
  receipts json[] := '{}';
  r record;
  bytes bigint := 0;
begin
  if verdict > 0 then select * into a from "troupe".actor where grp = g and key = k; end if;
  for r in select name, value::text, expires from "troupe".receipt
    where grp = g and key = k and expires + 0 > now_ms order by name limit 64
  loop
    receipts := array_append(receipts, to_json(r));
    bytes := bytes + octet_length(r.value);
    exit when bytes >= 4194304;
  end loop;
  return json_build_object('kind', 'claimed', 'epoch', verdict,
    'state', a.state::text, 'version', coalesce(a.version, 0), 'status', a.status, 'inbox', "troupe".read_inbox(g, k, now_ms),
    'receipts', receipts, 'moreReceipts', cardinality(receipts) = 64 or bytes >= 4194304);
end $$;
CREATE FUNCTION troupe.read_inbox(g text, k text, now_ms bigint) RETURNS json
    LANGUAGE plpgsql STABLE
    AS $$
declare
  messages json[] := '{}';
  more boolean := false;
  wanted text collate "C";
  m record;
  taken int;
  bytes bigint;
begin
  if exists (select from "troupe".message where grp = g and key = k) then
    foreach wanted in array array['event', 'reminder', 'tell'] loop
      taken := 0;
      bytes := 0;
      for m in select kind, name, body::text, due, rule, tries from "troupe".message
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
CREATE PROCEDURE troupe.sweep(IN groups jsonb, IN now_ms bigint, IN again_ms bigint, IN max_rows integer, INOUT result json DEFAULT NULL::json)
    LANGUAGE plpgsql
    AS $$
begin
  result := "troupe".take_due(groups, now_ms, again_ms, max_rows);
  set local synchronous_commit = off; -- if this commit is lost, a key is woken twice
  commit;
end $$;
CREATE FUNCTION troupe.take_due(groups jsonb, now_ms bigint, again_ms bigint, max_rows integer) RETURNS json
    LANGUAGE plpgsql
    SET enable_seqscan TO 'off'
    SET enable_bitmapscan TO 'off'
    SET enable_sort TO 'off'
    SET jit TO 'off'
    SET plan_cache_mode TO 'force_generic_plan'
    SET lock_timeout TO '2s'
    AS $$
declare
  result json[] := '{}';
  due_rows tid[];
  keys json;
begin
  for i in 0 .. jsonb_array_length(groups) - 1 loop
    keys := '[]';
    if exists (select from "troupe".message where grp = groups->>i and wake <= now_ms) then
      due_rows := array(select ctid from "troupe".message where grp = groups->>i and wake <= now_ms
        order by wake limit max_rows for update skip locked);
      with taken as (update "troupe".message set wake = again_ms where ctid = any (due_rows) returning key)
      select coalesce(json_agg(key), '[]') into keys from taken;
    end if;
    result := array_append(result, keys);
  end loop;
  return to_json(result);
end $$;
SET default_tablespace = '';
SET default_table_access_method = heap;
CREATE TABLE troupe.actor (
    grp text NOT NULL COLLATE pg_catalog."C",
    key text NOT NULL COLLATE pg_catalog."C",
    epoch bigint NOT NULL,
    version integer NOT NULL,
    status text COLLATE pg_catalog."C",
    expires bigint,
    state json
)
WITH (fillfactor='80');
CREATE SEQUENCE troupe.counter
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1;
CREATE TABLE troupe.entry (
    grp text NOT NULL COLLATE pg_catalog."C",
    key text NOT NULL COLLATE pg_catalog."C",
    name text NOT NULL COLLATE pg_catalog."C",
    value json NOT NULL
);
CREATE TABLE troupe.message (
    grp text NOT NULL COLLATE pg_catalog."C",
    key text NOT NULL COLLATE pg_catalog."C",
    name text NOT NULL COLLATE pg_catalog."C",
    kind text NOT NULL COLLATE pg_catalog."C",
    due bigint NOT NULL,
    ready bigint NOT NULL,
    wake bigint NOT NULL,
    tries integer NOT NULL,
    rule text,
    error text,
    body json NOT NULL
)
WITH (autovacuum_vacuum_scale_factor='0', autovacuum_vacuum_threshold='50000');
CREATE TABLE troupe.receipt (
    grp text NOT NULL COLLATE pg_catalog."C",
    key text NOT NULL COLLATE pg_catalog."C",
    name text NOT NULL COLLATE pg_catalog."C",
    expires bigint NOT NULL,
    value json NOT NULL
);
CREATE TABLE troupe.session (
    id text NOT NULL COLLATE pg_catalog."C",
    seen timestamp with time zone NOT NULL
);
CREATE TABLE troupe.store (
    id text NOT NULL,
    format integer NOT NULL,
    oldest_format integer NOT NULL,
    origin text
);
CREATE TABLE troupe.writer (
    id text NOT NULL COLLATE pg_catalog."C",
    batch bigint NOT NULL,
    seen bigint NOT NULL,
    verdicts bigint[] NOT NULL
)
WITH (fillfactor='10');
INSERT INTO troupe.actor VALUES ('cart', 'gone', 1, 0, NULL, 1000086400000, NULL);
INSERT INTO troupe.actor VALUES ('cart', 'ann', 2, 2, 'open', NULL, '{"since":{"$date":"2001-09-09T01:46:40.000Z"},"items":{"$map":[["lamp",{"$bigint":"2"}]]},"note":{"$text":"\"a\\u0000b\""},"bytes":{"$native":["b",{"$bytes":"aGk="}]},"$":{"$undefined":true}}');
INSERT INTO troupe.entry VALUES ('cart', 'ann', 'line/1', '{"z":1,"a":2}');
INSERT INTO troupe.entry VALUES ('cart', 'ann', 'line/2', 'null');
INSERT INTO troupe.message VALUES ('cart', 'ann', 'nightly', 'reminder', 1000000000100, 1000000000100, 1000000000100, 0, 'cron 0 3 * * *', NULL, '["nightly"]');
INSERT INTO troupe.message VALUES ('cart', 'ann', 'mail', 'reminder', 1000000000000, 1000000008000, 1000000008000, 3, NULL, 'no server', '["mail"]');
INSERT INTO troupe.message VALUES ('cart', 'bob''s 🛒', '~0000000000000000003', 'tell', 1000000000000, 0, 1000000002000, 0, NULL, NULL, '"first"');
INSERT INTO troupe.message VALUES ('cart', 'bob''s 🛒', '~0000000000000000004', 'tell', 1000000000000, 0, 1000000002000, 0, NULL, NULL, '"second"');
INSERT INTO troupe.message VALUES ('cart', 'ann', '~0000000000000000005', 'event', 1000000000000, 0, 1000000002000, 0, NULL, NULL, '"added"');
INSERT INTO troupe.receipt VALUES ('cart', 'ann', 'add/1', 4503599627370496, '{"value":1}');
INSERT INTO troupe.store VALUES ('fce35c757222469ebc7f8beae4151c56', 1, 1, NULL);
INSERT INTO troupe.writer VALUES ('ef7b6351-2815-40ea-b4c7-7b84ba2808e8', 1, 1000000000000, '{1}');
INSERT INTO troupe.writer VALUES ('12af9773-9a0e-4361-bb0d-6e04cf963c2f', 1, 1000000000000, '{2}');
SELECT pg_catalog.setval('troupe.counter', 5, true);
ALTER TABLE ONLY troupe.actor
    ADD CONSTRAINT actor_pkey PRIMARY KEY (grp, key);
ALTER TABLE ONLY troupe.entry
    ADD CONSTRAINT entry_pkey PRIMARY KEY (grp, key, name);
ALTER TABLE ONLY troupe.message
    ADD CONSTRAINT message_pkey PRIMARY KEY (grp, key, name);
ALTER TABLE ONLY troupe.receipt
    ADD CONSTRAINT receipt_pkey PRIMARY KEY (grp, key, name);
ALTER TABLE ONLY troupe.session
    ADD CONSTRAINT session_pkey PRIMARY KEY (id);
ALTER TABLE ONLY troupe.writer
    ADD CONSTRAINT writer_pkey PRIMARY KEY (id);
CREATE INDEX actor_expires ON troupe.actor USING btree (expires) WHERE (expires IS NOT NULL);
CREATE INDEX actor_status ON troupe.actor USING btree (grp, status, key) WHERE (expires IS NULL);
CREATE INDEX message_failing ON troupe.message USING btree (grp, key, name) WHERE (tries > 0);
CREATE INDEX message_ready ON troupe.message USING btree (grp, key, kind, ready, name) WHERE (ready IS NOT NULL);
CREATE INDEX message_wake ON troupe.message USING btree (grp, wake) WHERE (wake IS NOT NULL);
CREATE INDEX receipt_expires ON troupe.receipt USING btree (expires);

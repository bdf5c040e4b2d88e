// The third migration of a PostgreSQL store: procedures that check a batch's node (fencing.ts), and write in bulk.
//
// Invariants:
// - This is a stored format, so it never changes once it is released. It only adds routines.
// - They take the locks and keep the records of format 2, so a batch may be repeated through either format.
// - A node is checked after its batch has locked its keys. So a node that takes over claims them later, and sees all
//   that has passed the check. Yet it waits for no batch, as the check locks nothing.
import { EXPELLED_PREFIX } from '../../fencing.ts'
import { awaitStandbys, BATCH, BEGIN_DURABLY, BY_INDEX, checkAnswerSize, findWriter, PINNED_PLANS } from './format-2.ts'
import { grantToWriters } from './grants.ts'

/** An SQL expression for the `Standing` of a node. A standby may not have a member's row yet. */
export const standingSql = (s: string, node: string, isListed: boolean): string =>
  isListed
    ? `coalesce((select case role when 'joining' then 'unconfirmed' else 'member' end from ${s}.node where id = ${node}),
      case when pg_is_in_recovery() then 'unconfirmed' else 'expelled' end)`
    : `coalesce((select 'expelled' from ${s}.writer where id = '${EXPELLED_PREFIX}' || ${node}), 'member')`

const SENDER = 'node_id text, is_listed boolean'
const BATCH_ARGUMENTS = 'writer_id, batch_number, after_number, now_ms, ops'
/** `row_id` is the batch's `writerRowId`, `groups` has those of its commits, and `bulk` is from bulk-writes.ts. */
const EXCHANGE_PARAMETERS = `${BATCH}, row_id text, groups text[], bulk jsonb`

const standingOf = (s: string): string => `
create function ${s}.standing_of(${SENDER}) returns text language plpgsql ${PINNED_PLANS} as $$
begin
  if is_listed then
    return ${standingSql(s, 'node_id', true)};
  end if;
  return ${standingSql(s, 'node_id', false)};
end $$;
`

/** Computes what `rowId` of format 2 does. */
export const writerRowId = (writer: string, batch: number): string =>
  batch < 128 ? writer : `${writer} ${1e15 + Math.floor(batch / 128)}`

const applyOperation = (s: string): string => `op_kind := op->>'kind';
      g := op->>'group';
      k := op->>'key';
      if op_kind = 'state' then
        verdict := (op->'epoch')::bigint;
        new_version := (op->'version')::int;
        new_status := op->>'status';
        new_state := (op->>'state')::json;
        if verdict = 0 then
          verdict := nextval('${s}.counter');
          insert into ${s}.actor values (g, k, verdict, new_version, new_status, null, new_state) on conflict do nothing;
        else
          update ${s}.actor set version = new_version, status = new_status, expires = null, state = new_state
            where grp = g and key = k and epoch = verdict;
        end if;
        if not found then verdict := -1; end if;
      elsif op_kind = 'commit' then
        verdict := case when op ? 'others' then ${s}.apply_joint_commit(op, now_ms) else ${s}.apply_commit(op, now_ms) end;
      else
        reads := array_append(reads, i);
        verdict := 0;
        if op_kind = 'claim' then
          update ${s}.actor set epoch = nextval('${s}.counter'),
              expires = case when expires is not null then now_ms + 86400000 end
            where grp = g and key = k returning epoch into verdict;
        end if;
      end if;`

/** The end of a query over one list of bulk-writes.ts, without the items of fenced commits. */
const itemsOf = (list: string): string =>
  `from (select jsonb_array_elements(bulk->'${list}') as item) items where results[(item->0)::int] > 0`

/** A join could be planned as a scan of the whole index. */
const deleteEach = (table: string, list: string): string => `if bulk ? '${list}' then
        for g, k, n in select item->>1, item->>2, item->>3 ${itemsOf(list)} loop
          delete from ${table} where grp = g and key = k and name = n;
        end loop;
      end if;`

const applyBulk = (s: string): string => `if bulk ? 'rows' then
        insert into ${s}.entry select item->>1, item->>2, item->>3, (item->>4)::json ${itemsOf('rows')}
          on conflict (grp, key, name) do update set value = excluded.value;
      end if;
      if bulk ? 'reminders' then
        insert into ${s}.message select item->>1, item->>2, item->>3, 'reminder', (item->4)::bigint, (item->4)::bigint,
            (item->5)::bigint, 0, item->>6, null, (item->>7)::json ${itemsOf('reminders')}
          on conflict (grp, key, name) do update set due = excluded.due, ready = excluded.ready, wake = excluded.wake,
            tries = 0, rule = excluded.rule, error = null, body = excluded.body;
      end if;
      if bulk ? 'tells' then
        insert into ${s}.message select item->>1, item->>2, '~' || lpad(nextval('${s}.counter')::text, 19, '0'),
          'tell', now_ms, 0, now_ms + 2000, 0, null, null, (item->>3)::json ${itemsOf('tells')};
      end if;
      ${deleteEach(`${s}.entry`, 'deletedRows')}
      ${deleteEach(`${s}.message`, 'deletedMessages')}`

/** The answer to the claim of a key without messages and receipts has only the columns of its row. */
const collectAnswers = (s: string): string => `answers := array_fill(null::json, array[cardinality(results)]);
  foreach i in array reads loop
    op := ops->i;
    g := op->>'group';
    k := op->>'key';
    verdict := results[i + 1];
    continue when verdict < 0;
    if op->>'kind' <> 'claim' then
      answer := case when op ?| '{from,names}' then ${s}.read_inbox_2(op, now_ms) else ${s}.read_answer(op, 0, now_ms) end;
    elsif exists (select from ${s}.message where grp = g and key = k)
      or exists (select from ${s}.receipt where grp = g and key = k)
    then
      answer := ${s}.read_claim(g, k, verdict, now_ms);
    elsif verdict = 0 then
      answer := '{}';
    else
      select to_json(a) into answer from (select state::text, version, status from ${s}.actor where grp = g and key = k) a;
    end if;
    ${checkAnswerSize}
    answers[i + 1] := answer;
  end loop;`

/**
 * PostgreSQL prepares each expression again in each transaction, and each statement each time that it runs. So the usual
 * operations call no further function, and what the client can compute is a parameter.
 */
const applyBatch = (s: string): string => `
-- Returns [verdicts, answers].
create function ${s}.apply_batch_3(${EXCHANGE_PARAMETERS}) returns json language plpgsql ${BY_INDEX} as $$
declare
  last ${s}.writer;
  is_repeat boolean;
  results bigint[] := '{}';
  reads int[];
  answers json[];
  answer json;
  bytes bigint := 0;
  i int;
  op jsonb;
  op_kind text;
  g text collate "C";
  k text collate "C";
  n text collate "C";
  verdict bigint;
  new_version int;
  new_status text;
  new_state json;
begin
  ${findWriter(s)}
  if is_repeat then
    results := last.verdicts;
    reads := array(select at from generate_series(0, jsonb_array_length(ops) - 1) at
      where ops->at->>'kind' not in ('state', 'commit'));
  else
    for i in 0 .. jsonb_array_length(ops) - 1 loop
      op := ops->i;
      ${applyOperation(s)}
      results := array_append(results, coalesce(verdict, 0));
    end loop;
    if 0 <> any (results) then
      ${applyBulk(s)}
      perform ${s}.index_batch(grp, definition, ops, results) from ${s}.index_group where grp = any (groups);
      update ${s}.writer set id = row_id, batch = batch_number, seen = now_ms, verdicts = results where id = last.id;
      if not found then insert into ${s}.writer values (row_id, batch_number, now_ms, results); end if;
    end if;
  end if;

  if reads is null then return json_build_array(results, '[]'::json); end if;
  ${collectAnswers(s)}
  ${awaitStandbys(s)}
  return json_build_array(results, answers);
end $$;
`

/** A procedure whose result is that of `apply`, or the standing of a node that is no member. */
const fenced = (s: string, name: string, parameters: string, apply: string): string => `
create procedure ${s}.${name}(${parameters}, ${SENDER}, inout result json) language plpgsql as $$
declare
  standing text;
begin
  ${BEGIN_DURABLY}
  result := ${apply};
  if node_id is not null then standing := nullif(${s}.standing_of(node_id, is_listed), 'member'); end if;
  if standing is null and result is not null then
    commit;
  else
    rollback;
    result := to_json(standing);
  end if;
end $$;
`

export const format3 = (s: string): string =>
  standingOf(s) +
  applyBatch(s) +
  fenced(s, 'exchange_3', EXCHANGE_PARAMETERS, `${s}.apply_batch_3(${BATCH_ARGUMENTS}, row_id, groups, bulk)`) +
  fenced(s, 'exchange_unblocked_3', BATCH, `${s}.apply_batch_2(${BATCH_ARGUMENTS}, true)`) +
  fenced(s, 'commit_states_3', BATCH, `to_json(${s}.apply_states_2(${BATCH_ARGUMENTS}))`) +
  grantToWriters(s, [], ['standing_of', 'apply_batch_3', 'exchange_3', 'exchange_unblocked_3', 'commit_states_3'])

// The third migration of a PostgreSQL store: the procedures of format 2, for batches that name their node (fencing.ts).
//
// Invariants:
// - This is a stored format, so it never changes once it is released. It only adds routines.
// - A node is checked after its batch has locked its keys. So a node that takes over claims them later, and sees all
//   that has passed the check. Yet it waits for no batch, as the check locks nothing.
import { EXPELLED_PREFIX } from '../../fencing.ts'
import { BATCH, BEGIN_DURABLY, PINNED_PLANS } from './format-2.ts'
import { grantToWriters } from './grants.ts'

/** An SQL expression for the `Standing` of a node. A standby may not have a member's row yet. */
export const standingSql = (s: string, node: string, isListed: boolean): string =>
  isListed
    ? `coalesce((select case role when 'joining' then 'unconfirmed' else 'member' end from ${s}.node where id = ${node}),
      case when pg_is_in_recovery() then 'unconfirmed' else 'expelled' end)`
    : `coalesce((select 'expelled' from ${s}.writer where id = '${EXPELLED_PREFIX}' || ${node}), 'member')`

const SENDER = 'node_id text, is_listed boolean'
const BATCH_ARGUMENTS = 'writer_id, batch_number, after_number, now_ms, ops'

const standingOf = (s: string): string => `
create function ${s}.standing_of(${SENDER}) returns text language plpgsql ${PINNED_PLANS} as $$
begin
  if is_listed then
    return ${standingSql(s, 'node_id', true)};
  end if;
  return ${standingSql(s, 'node_id', false)};
end $$;
`

/** A procedure whose result is that of `apply`, or the standing of a node that is no member. */
const fenced = (s: string, name: string, parameters: string, apply: string): string => `
create procedure ${s}.${name}(${parameters}, ${SENDER}, inout result json default null) language plpgsql as $$
declare
  standing text;
begin
  ${BEGIN_DURABLY}
  result := ${apply};
  standing := ${s}.standing_of(node_id, is_listed);
  if standing = 'member' and result is not null then
    commit;
  else
    rollback;
    result := to_json(nullif(standing, 'member'));
  end if;
end $$;
`

export const format3 = (s: string): string =>
  standingOf(s) +
  fenced(s, 'exchange_3', `${BATCH}, skips_blocked boolean`, `${s}.apply_batch_2(${BATCH_ARGUMENTS}, skips_blocked)`) +
  fenced(s, 'commit_states_3', BATCH, `to_json(${s}.apply_states_2(${BATCH_ARGUMENTS}))`) +
  grantToWriters(s, [], ['standing_of', 'exchange_3', 'commit_states_3'])

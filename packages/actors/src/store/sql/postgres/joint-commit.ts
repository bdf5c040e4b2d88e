// The part of format 2 that stores the commits of several keys together.
//
// Invariant: it writes nothing before all its keys are locked, and all their epochs have matched.
import { writerRow } from './format-2.ts'

export const jointCommit = (s: string): string => `
-- Stores a commit with its "others", and returns the new epoch of all their keys, or -1.
create function ${s}.apply_joint_commit(op jsonb, now_ms bigint) returns bigint language plpgsql as $$
declare
  parts jsonb := (op - '{others,follows}'::text[]) || (op->'others');
  last_part int := jsonb_array_length(parts) - 1;
  part jsonb;
  new_epoch bigint;
begin
  for i in 0 .. last_part loop
    part := parts->i;
    perform from ${s}.actor
      where grp = part->>'group' and key = part->>'key' and epoch = (part->'epoch')::bigint for no key update;
    if not found then return -1; end if;
  end loop;
  if op ? 'follows' then
    perform from jsonb_array_elements(op->'follows') followed
      where coalesce((select batch ${writerRow(s, '(followed->>0)')}), 0) < (followed->1)::bigint;
    if found then return -1; end if;
  end if;

  new_epoch := nextval('${s}.counter');
  for i in 0 .. last_part loop
    part := parts->i;
    if part ? 'state' and part - '{kind,group,key,epoch,state,version,status}'::text[] = '{}' then
      update ${s}.actor set epoch = new_epoch, version = coalesce((part->'version')::int, 0), status = part->>'status',
          expires = null, state = (part->>'state')::json
        where grp = part->>'group' and key = part->>'key';
    else
      update ${s}.actor set epoch = new_epoch where grp = part->>'group' and key = part->>'key';
      perform ${s}.apply_commit(part || jsonb_build_object('epoch', new_epoch), now_ms);
    end if;
  end loop;
  return new_epoch;
end $$;
`

/** Takes the servers of a project that its reader has left out of a mail with a link. */

import type { RunControl } from '../../../core/engine/runs/run-control.ts';
import { mailKey } from '../fleet/owners.ts';
import type { LinkedMail } from './linked-mail.ts';
import { FORMER_OWNERS } from './tables.ts';

/** Undefined if none of the mail's servers is still hers. */
export async function withoutFormerServers<Mail extends LinkedMail>(
  control: Pick<RunControl, 'rows'>,
  mail: Mail,
): Promise<Mail | undefined> {
  const { to, question } = mail;
  if (question === undefined) return mail;
  const withdrawn = [...(await control.rows(FORMER_OWNERS))].flatMap(([id, { address }]) =>
    address === mailKey(to) ? [id] : [],
  );
  if (withdrawn.length === 0) return mail;
  const hasNone =
    question.servers.length > 0 &&
    new Set(question.servers.map(({ id }) => id)).isSubsetOf(new Set(withdrawn));
  return hasNone ? undefined : { ...mail, question: { ...question, withdrawn } };
}

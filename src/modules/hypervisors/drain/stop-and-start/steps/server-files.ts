/** The hand-back files of servers. They are named by id alone, because tenants choose the names. */

import { messageOf } from '../../../../../common/errors.ts';
import type { Context, StepScope } from '../../../../../core/context.ts';

/** The first words of the subject, for a server that was stopped and for one that was unpaused. */
type Topic = 'server' | 'pause of';

export function serverSubject(topic: Topic, id: string): string {
  return `${topic} ${id}`;
}

/** Never rejects, because the server is already as it should be. */
export async function clearServerFile(
  { handback }: Pick<Context<unknown>, 'handback'>,
  { log }: Pick<StepScope, 'log'>,
  topic: Topic,
  { id, name }: { readonly id: string; readonly name: string },
): Promise<void> {
  // Up to release 0.11.0, the subject also had the name.
  for (const subject of [serverSubject(topic, id), `${topic} ${name} ${id}`])
    await handback.clear(subject).catch((error: unknown) => {
      log.warn(`The hand-back file of the server ${id} could not be deleted: ${messageOf(error)}`);
    });
}

/** Whether a person is there who has started a run. Exemptions from guards depend on that. */

import type { FrontEnd } from '../audit-trail.ts';
import { type EngineContext } from '../job.ts';
import type { Trigger } from './records.ts';

/** A start for a later time is unattended, whoever has asked for it. */
export function isAttended({
  kind,
  attended,
  isDeferred,
}: Trigger & { readonly isDeferred?: true }): boolean {
  return !isDeferred && (attended ?? kind === 'cli');
}

/** Whether a person has just started the run, with the name of this host as the value of an option, or in its list. */
export function isNamedByPerson(
  { trigger, writtenOptions = {} }: Pick<EngineContext<unknown>, 'trigger' | 'writtenOptions'>,
  host: string,
): boolean {
  return isAttended(trigger) && Object.values(writtenOptions).flat().includes(host);
}

/** The trigger of a run that an operator action starts. Through the API, the request has to say that a person is there. */
export function triggerOf(
  { via, by }: { readonly via: FrontEnd; readonly by: string },
  attended = via === 'console',
): Trigger {
  return via === 'cli' ? { kind: 'cli', by } : { kind: 'http', by, ...(attended && { attended }) };
}

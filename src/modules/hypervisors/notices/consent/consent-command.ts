/** The command that records that the owner of a server agrees to a restart. */
import { childKeyOrId } from '../../../../common/run-names.ts';

/** Owners choose the names of their servers. A name that would need quotes, or could pass for an id, is not used. */
const PLAIN_NAME = /^(?![\da-f]{8}-)\w[\w.-]{0,39}$/;

export function consentCommand(
  run: string,
  { id, name }: { readonly id: string; readonly name: string },
): string {
  // The job's name would also stand for the runs of other hypervisors.
  const runName = childKeyOrId(run);
  const server = isPlainName(name) ? name : `'stop ${id}'`;
  return `nightshift approve ${runName} ${server} --answer yes`;
}

/** Whether the name of a server can stand for it in a command. */
export function isPlainName(name: string): boolean {
  return PLAIN_NAME.test(name);
}

/** Converts the records of reboots, so that the daemon starts the servers that an outage has left off. */

import { checksKey, startKey } from '../../../modules/hypervisors/names/step-keys.ts';
import { isLeftOffBy, SERVER_MOVES } from '../../../modules/hypervisors/tables/servers.ts';
import { CLOUD_UNAVAILABLE } from '../../../modules/openstack/fleet/no-cloud.ts';
import { readStoredRows, rewriteRows, type StoredData } from '../../stored-data.ts';

type StoredReboot = {
  readonly run: string;
  readonly reason?: { readonly code: string };
  readonly unansweredStep?: string;
  /** Only the daemons of early releases read this count of the servers in ERROR. */
  readonly errors?: number;
};

export async function migrateReboots(data: StoredData): Promise<void> {
  const stepsToRepeat = new Map<string, string | undefined>();
  for (const [hypervisor, record] of await readStoredRows<StoredReboot>(data, 'reboots'))
    if (record.unansweredStep === undefined && record.reason?.code === CLOUD_UNAVAILABLE)
      stepsToRepeat.set(hypervisor, await findStepThatServersAwait(data, hypervisor, record.run));

  await rewriteRows<StoredReboot>(data, 'reboots', (record, hypervisor) => {
    const unansweredStep = stepsToRepeat.get(hypervisor);
    return {
      ...record,
      errors: undefined,
      ...(unansweredStep && { unansweredStep, awaitsSecondLook: true }),
    };
  });
}

/**
 * Releases up to 0.6.0 did not record the step that got no answer. They looked again once, and only for the sake of stopped
 * servers. They left every other outage to a person, who may be working on the host.
 */
async function findStepThatServersAwait(
  data: StoredData,
  hypervisor: string,
  run: string,
): Promise<string | undefined> {
  const { failedStep, resumes = '0' } = await data.redis.hgetall(`${data.prefix}:run:${run}`);
  const isAwaited = [...(await readStoredRows<never>(data, 'server-moves'))].some(
    ([id, moves]) =>
      isLeftOffBy(run, SERVER_MOVES.fromStored(moves)) &&
      (failedStep === checksKey(hypervisor) || failedStep === startKey({ id, hypervisor })),
  );
  return resumes === '0' && isAwaited ? failedStep : undefined;
}

/** Refuses a mistyped name in a claim or a reboot request, which would otherwise be stored and have no effect. */

import { codeOf, messageOf } from '../../../common/errors.ts';
import { formatList } from '../../../common/format.ts';
import { shortName } from '../../../common/names.ts';
import { didYouMean } from '../../../common/text/did-you-mean.ts';
import { asSentence, joinClauses } from '../../../common/text/sentence.ts';
import type { ActionContext } from '../../../core/actions/action.ts';
import { RefusedError } from '../../../core/engine/errors.ts';
import { within } from '../../../core/engine/within.ts';
import { readInventories } from '../../../core/hosts/inventories.ts';
import { openReadOnlyCloud } from '../../openstack/clients/open-cloud.ts';
import { NO_CLOUD } from '../../openstack/fleet/no-cloud.ts';
import { findHypervisor } from '../names/find-hypervisor.ts';
import { ROLL_SERVICES_JOB } from '../names/jobs.ts';
import { controllersOf } from '../tables/controllers.ts';
import { readHypervisorNames } from './subjects.ts';

/** A claim may be urgent, so it does not wait long for a cloud that is down. */
const WAIT_MS = 6000;
const FAULTS_SHOWN = 3;

/** The names that one source knows, or why it cannot be read. */
type Source = { readonly names: readonly string[]; readonly whyUnread?: string };

/**
 * Throws `RefusedError` for a name that neither the cloud, its stored view, a cluster nor an inventory has. If one of
 * those cannot be read, it returns a warning instead.
 */
export async function checkMachineNames(
  typed: readonly string[],
  { control, config }: Pick<ActionContext, 'control' | 'config'>,
): Promise<string | undefined> {
  const stored = await readHypervisorNames(control);
  const members = controllersOf(config.jobs[ROLL_SERVICES_JOB]?.options, []);
  const local: Source[] = [{ names: stored }, { names: members }];
  if (listUnknown(typed, local).length === 0) return undefined;

  // The daemon may have credentials that this shell lacks.
  const hasOnlyOtherHosts =
    stored.length === 0 && members.length + Object.keys(config.inventories).length > 0;
  const remote = await Promise.all([
    read('the cloud', async () => {
      try {
        return await (await openReadOnlyCloud(config, undefined)).hypervisorNames();
      } catch (error) {
        if (hasOnlyOtherHosts && codeOf(error) === NO_CLOUD) return [];
        throw error;
      }
    }),
    read('an inventory', async () => (await readInventories(config)).map(({ name }) => name)),
  ]);
  const sources = [...local, ...remote];
  const unknown = listUnknown(typed, sources);
  if (unknown.length === 0) return undefined;

  const known = [...new Set(sources.flatMap(({ names }) => names))];
  const whyUnread = remote.find((source) => source.whyUnread !== undefined)?.whyUnread;
  if (whyUnread !== undefined) {
    const meant = didYouMean(unknown[0]!, [...known, ...known.map(shortName)]);
    const names = `${unknown.length === 1 ? 'name' : 'names'} ${formatList(unknown, FAULTS_SHOWN)}`;
    const warning = asSentence(`the ${names} could not be checked, because ${whyUnread}`);
    return meant === undefined ? warning : `${warning} Did you mean ${meant}?`;
  }
  const faults = unknown.slice(0, FAULTS_SHOWN).flatMap((name) => {
    const found = findHypervisor(name, known);
    return typeof found === 'string' ? [] : found.fault;
  });
  const more = unknown.length > FAULTS_SHOWN ? `There are ${unknown.length} such names` : undefined;
  throw new RefusedError(joinClauses(...faults, more));
}

function listUnknown(typed: readonly string[], sources: readonly Source[]): string[] {
  return typed.filter((name) =>
    sources.every(({ names }) => typeof findHypervisor(name, names) !== 'string'),
  );
}

async function read(what: string, readNames: () => Promise<readonly string[]>): Promise<Source> {
  const unread = (why: string): Source => ({ names: [], whyUnread: why });
  const reading = readNames().then(
    (names): Source => ({ names }),
    (error: unknown) =>
      unread(
        codeOf(error) === NO_CLOUD
          ? 'no cloud is configured here'
          : joinClauses(`${what} could not be read`, messageOf(error)),
      ),
  );
  return within(WAIT_MS, reading, unread(`${what} did not answer in time`));
}

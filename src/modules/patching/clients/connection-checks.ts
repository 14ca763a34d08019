/** Connection checks of the patch feeds, the catalog of exploited vulnerabilities and the projects in the options. */
import { z } from 'zod';
import { formatCount } from '../../../common/format.ts';
import {
  type CheckContext,
  type Connection,
  runCheck,
  targetUnder,
} from '../../../core/connections/check.ts';
import type { Clients } from '../../../core/context.ts';
import { checkJobReferences } from '../../openstack/clients/connection-checks.ts';
import { referencesOfExemptions, referencesOfOptions } from '../policy/policy-references.ts';
import { PatchOptions } from '../steps/patch-options.ts';

const PATCH_JOB = 'patch-compliance';

export default async function checkConnections(context: CheckContext): Promise<Connection[]> {
  const { config, clients } = context;
  const feeds = await Promise.all([
    ...Object.keys(config.feeds).map((name) => checkFeed(name, clients)),
    ...checkKev(clients),
  ]);
  const { project, policy } = PatchOptions.shape;
  const options = z.object({ project, policy }).parse(config.jobs[PATCH_JOB]?.options ?? {});
  const references = [...referencesOfOptions(options), ...referencesOfExemptions(options.policy)];
  return [...feeds, ...(await checkJobReferences(context, [[PATCH_JOB, references]]))];
}

function checkFeed(name: string, clients: Clients): Promise<Connection> {
  return runCheck(targetUnder(`feed ${name}`, `feeds.${name}`), async (signal) => {
    const { hosts, complete, warnings } = await clients.feed(name).poll(signal);
    return [
      `${formatCount(hosts.length, 'host')}${complete ? '' : ', incomplete'}`,
      ...warnings.slice(0, 3),
    ].join('; ');
  });
}

function checkKev({ vulnerabilities: { kev } = {} }: Clients): Promise<Connection>[] {
  if (kev === undefined) return [];
  return [
    runCheck(targetUnder('KEV catalog', 'vulnerabilities.kev'), async (signal) => {
      const { cves, releasedAt } = await kev(signal);
      return `${formatCount(Object.keys(cves).length, 'CVE')}, released ${releasedAt.slice(0, 10)}`;
    }),
  ];
}

/** For `check-config`: whether Nightshift knows the servers on which it runs, so that it does not shut itself down. */
import { formatList } from '../../../common/format.ts';
import { plainName } from '../../../common/names.ts';
import type { Config } from '../../../core/config/read-config.ts';
import { type Connection, runCheck } from '../../../core/connections/check.ts';
import type { Clients } from '../../../core/context.ts';
import { CAMPAIGN_JOB } from '../names/jobs.ts';
import { listOwnServers } from '../options/own-servers.ts';
import { ownerRulesOf } from '../options/owner-options.ts';
import { readSiteRules, type SiteRules } from '../options/site-rules.ts';

type Jobs = Pick<Config, 'jobs'>;

const SETTING = `jobs.${CAMPAIGN_JOB}.options.self`;

/** A site that only live-migrates shuts no server down, so it needs no warning. */
export function warnIfOwnServersUnknown(config: Jobs, detectedId: string | undefined): string[] {
  const rules = readRules(config);
  const { self: configuredIds, allow } = rules;
  const owners = ownerRulesOf(rules);
  const mayInterrupt = allow.stop || allow.cold || owners?.ask || owners?.otherwise === 'restart';
  const areOwnServersKnown = configuredIds !== undefined || detectedId !== undefined;
  if (!mayInterrupt || areOwnServersKnown) return [];
  return [
    `Nightshift cannot tell whether it runs on a server of this cloud, so it could shut itself down. List the IDs of the servers of its daemons and of Redis in ${SETTING}, or set that option to [] if they run elsewhere.`,
  ];
}

/** An ID that Nova does not know protects nothing. */
export async function checkOwnServers(
  config: Jobs,
  { cloud }: Pick<Clients, 'cloud'>,
): Promise<Connection[]> {
  const ids = listOwnServers(readRules(config));
  if (ids.length === 0) return [];
  const check = {
    name: 'own servers',
    address: 'clouds.yaml',
    fix: `Correct \`${SETTING}\`. It takes the IDs of servers, not their names.`,
  };
  const result = await runCheck(check, async () => {
    const servers = await Promise.all(ids.map((id) => cloud.server(id)));
    const unknown = ids.filter((_, index) => servers[index] === undefined);
    if (unknown.length > 0) throw new Error(`Nova has no server with the ID ${formatList(unknown)}`);
    return formatList(servers.map((server) => `${plainName(server!.name)} on ${server!.hypervisor}`));
  });
  return [result];
}

function readRules({ jobs }: Jobs): SiteRules {
  return readSiteRules({ optionsOf: (job) => jobs[job]?.options ?? {} });
}

/** Connection checks of one hypervisor: the login, libvirt, the sudo rules, its readiness and the BMC. */

import type { Config } from '../../../core/config/read-config.ts';
import { type CheckContext, type Connection, runCheck, skipped } from '../../../core/connections/check.ts';
import { excuseIfUnneeded } from '../../../core/connections/need.ts';
import type { Clients } from '../../../core/context.ts';
import { unusedAddresses } from '../../../core/hosts/ssh/ssh-route.ts';
import {
  checkJobReferences,
  checkMainCloud,
  JOBS_WITHOUT_CLOUD,
} from '../../openstack/clients/connection-checks.ts';
import { checkBmc } from '../machine/bmc/clients/connection-check.ts';
import { findHypervisor } from '../names/find-hypervisor.ts';
import { CAMPAIGN_JOB, REBOOT_JOB, ROLL_SERVICES_JOB } from '../names/jobs.ts';
import { referencesOfRules } from '../options/rule-references.ts';
import { readSiteRules } from '../options/site-rules.ts';
import { controllersOf } from '../tables/controllers.ts';
import { checkAccess } from './check-access.ts';
import { checkCommandHosts } from './check-command-hosts.ts';
import { checkOwnServers } from './check-own-servers.ts';
import { tryReadiness } from './check-readiness.ts';
import { checkSigns } from './check-signs.ts';
import { checkTestServer } from './check-test-server.ts';
import { checkWayBack } from './check-way-back.ts';

const COMMAND_MS = 30_000;
/** The built-in jobs that never log in to a hypervisor. */
const JOBS_WITHOUT_LOGIN = [...JOBS_WITHOUT_CLOUD, 'patch-compliance'];

/** Checks the hypervisor that the operator named, or else the first one that is up. */
export default async function checkConnections(context: CheckContext): Promise<Connection[]> {
  const { config, clients, hypervisor: typedName } = context;
  const { names: allNames, hypervisor: firstUp, connections: cloudChecks } = await checkMainCloud(context);
  const name = typedName === undefined ? firstUp : completeName(typedName, allNames);
  const hostChecks = await checkHypervisor(config, clients, name);
  // The readiness check would only repeat such a failure, with less advice.
  const hasFailure = [...cloudChecks, ...hostChecks].some(({ result }) => result === 'failed');
  if (name !== undefined && config.ssh !== undefined && !hasFailure) {
    const login = { name, user: config.ssh.user, host: clients.host(name), options: readSiteRules(clients) };
    hostChecks.push(await checkSigns(clients.cloud, login), await tryReadiness(clients, name));
    const armed = config.jobs[CAMPAIGN_JOB]?.armed ?? false;
    hostChecks.push(await checkTestServer(clients.cloud, name, { ...login.options, armed }));
    const hypervisors = (typedName === undefined && allNames) || [name];
    const controllers =
      typedName === undefined ? controllersOf(config.jobs[ROLL_SERVICES_JOB]?.options, hypervisors) : [];
    hostChecks.push(...(await checkWayBack(clients, { hypervisors, controllers })));
  }
  if (config.ssh !== undefined)
    hostChecks.push(...(await checkCommandHosts(clients, readSiteRules(clients))));
  return [
    // A failed login does not matter to a site whose jobs never log in, unless the operator has named a hypervisor.
    ...(typedName === undefined ? excuseIfUnneeded(hostChecks, config, JOBS_WITHOUT_LOGIN) : hostChecks),
    ...(await checkBmc(clients, name)),
    ...(allNames === undefined ? [] : await checkOwnServers(config, clients)),
    ...checkAddresses(config, allNames),
    ...(await checkJobReferences(context, listRuleReferences(config))),
  ];
}

/** A name that Nova does not know is tried as it was typed. */
function completeName(typedName: string, allNames: readonly string[] = []): string {
  const found = findHypervisor(typedName, allNames);
  return typeof found === 'string' ? found : typedName;
}

async function checkHypervisor(
  { ssh, jobs }: Config,
  clients: Clients,
  name: string | undefined,
): Promise<Connection[]> {
  if (ssh === undefined) return [skipped('SSH', '`ssh` is not configured; reboot-hypervisors needs it')];
  if (name === undefined)
    return [skipped('SSH', 'Nova did not name a hypervisor to test; choose one with --hypervisor NAME')];
  const host = clients.host(name);
  const login = await runCheck(describeLoginCheck(ssh, name), async (signal) => {
    const { exit, stdout, stderr } = await host.run(['uname', '-r'], { signal, timeoutMs: COMMAND_MS });
    if (exit !== 0)
      throw new Error(`${name} accepted the login but could not run a command: ${stderr || stdout}`);
    return `logged in to ${name} as ${ssh.user}`;
  });
  if (login.result !== 'ok') return [login];

  const options = readSiteRules({ optionsOf: (job) => jobs[job]?.options ?? {} });
  return [login, ...(await checkAccess({ name, user: ssh.user, host, options }))];
}

/** The advice after a failed login depends on whether the site uses OpenSSH or the built-in client. */
function describeLoginCheck(ssh: NonNullable<Config['ssh']>, hypervisor: string) {
  if (ssh.config === undefined)
    return {
      name: 'SSH',
      address: '`ssh.port`, `ssh.addresses` and `ssh.jump`',
      fix: `Every hypervisor needs its host key in ${ssh.knownHosts[0]}, and must accept \`ssh.key\` or \`ssh.agent\` for the user ${ssh.user} (\`ssh.user\`). ~/.ssh/config is not read. To collect the host keys: nightshift hosts --from hypervisors --trust`,
    };
  return {
    name: 'SSH',
    address: `\`ssh.port\`, \`ssh.addresses\` and ${ssh.config}`,
    fix: `To see each step of the login, run this as the user of the service: ssh -v -F ${ssh.config} ${ssh.user}@${hypervisor} true`,
  };
}

function checkAddresses({ ssh }: Config, hypervisors: readonly string[] = []): Connection[] {
  const [first, ...others] = unusedAddresses(ssh?.addresses ?? {}, hypervisors);
  if (first === undefined) return [];
  const more = others.length === 0 ? '' : ` The same applies to ${others.length} more.`;
  return [{ name: 'SSH addresses', result: 'failed', detail: `${first}${more}` }];
}

/** The aggregates, projects and other names that the options of each job refer to. */
function listRuleReferences({ jobs }: Config) {
  return [CAMPAIGN_JOB, REBOOT_JOB].map(
    (job) => [job, referencesOfRules(readSiteRules({ optionsOf: () => jobs[job]?.options ?? {} }))] as const,
  );
}

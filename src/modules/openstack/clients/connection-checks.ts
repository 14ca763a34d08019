/** Connection checks of an OpenStack cloud. Each service gets a request that needs the rights that jobs need. */

import { z } from 'zod';
import { formatCount } from '../../../common/format.ts';
import type { Config } from '../../../core/config/read-config.ts';
import type { Secret } from '../../../core/config/secret.ts';
import {
  type CheckContext,
  type Connection,
  type ConnectionTarget,
  runCheck,
  skipped,
} from '../../../core/connections/check.ts';
import { excuseIfUnneeded } from '../../../core/connections/need.ts';
import { listAgents } from '../api/agents.ts';
import { listAggregates } from '../api/groups.ts';
import { listNodes, needServices } from '../api/hypervisors.ts';
import { Trees } from '../api/placement.ts';
import { INTERACTIVE_TIMING } from '../api/retry.ts';
import { openSession, type ServiceCall, type Session } from '../api/session.ts';
import { cloudChoiceOf } from '../api/settings/cloud-choice.ts';
import { cloudSettingsOf } from '../api/settings/cloud-settings.ts';
import { mayDrain } from '../fleet/may-drain.ts';
import { type Reference, referencesOfArmed } from '../fleet/unmatched-settings.ts';
import { checkReferences } from './check-references.ts';
import { checkRights } from './check-rights.ts';
import { mainCloud } from './open-cloud.ts';

export interface CloudConnections {
  readonly connections: readonly Connection[];
  /** A hypervisor that is up, to try SSH on. */
  readonly hypervisor?: string | undefined;
  /** The names of all hypervisors. */
  readonly names?: readonly string[];
}

/** The built-in jobs that never call OpenStack. */
export const JOBS_WITHOUT_CLOUD = ['read-bounces', 'upgrade-backend-ai', 'watch-announcements'];

const KEYSTONE: ConnectionTarget = {
  name: 'Keystone',
  address: '`auth_url` in clouds.yaml (OS_AUTH_URL)',
  ca: '`cacert` in clouds.yaml (OS_CACERT)',
  fix: 'Check the URL, user, password, project and domains in clouds.yaml or your openrc file. `openstack token issue` must work with them.',
};

export default async function checkConnections(context: CheckContext): Promise<Connection[]> {
  const { config, secrets } = context;
  const others = Object.entries(config.clouds).filter(([, cloud]) => cloud !== mainCloud(config));
  const results = await Promise.all([
    checkMainCloud(context).then(({ connections }) => connections),
    ...others.map(async ([name, cloud]) => {
      const { connections } = await checkCloud(cloud, secrets);
      return connections.map((one) => ({ ...one, name: `${one.name} of ${name}` }));
    }),
  ]);
  const ofArmed = Object.entries(config.jobs).map(
    ([job, { armed }]) => [job, referencesOfArmed(armed)] as const,
  );
  return [
    ...excuseIfUnneeded(results.flat(), config, JOBS_WITHOUT_CLOUD),
    ...(await checkJobReferences(context, ofArmed)),
  ];
}

/** Checks the names in the settings of each job, unless the cloud cannot be asked. */
export async function checkJobReferences(
  context: CheckContext,
  byJob: readonly (readonly [job: string, references: readonly Reference[]])[],
): Promise<Connection[]> {
  if (byJob.every(([, references]) => references.length === 0)) return [];
  const { connections } = await checkMainCloud(context);
  if (!connections.some(({ name, result }) => name === 'Nova' && result === 'ok')) return [];
  return (
    await Promise.all(byJob.map(([job, references]) => checkReferences(context, job, references)))
  ).flat();
}

const mainCloudChecks = new WeakMap<CheckContext, Promise<CloudConnections>>();

/** The checks of the cloud that Nightshift manages. They run once, however many modules need their result. */
export function checkMainCloud(context: CheckContext): Promise<CloudConnections> {
  return mainCloudChecks.getOrInsertComputed(context, () =>
    checkCloud(mainCloud(context.config), context.secrets, mayDrain(context.config)),
  );
}

/** Adds the cloud's credential to `secrets`. */
async function checkCloud(
  cloud: Config['clouds'][string] | undefined,
  secrets: Secret[],
  drains = false,
): Promise<CloudConnections> {
  let session: Session | undefined;
  const keystone = await runCheck(KEYSTONE, async () => {
    const settings = cloudSettingsOf(cloudChoiceOf(cloud), secrets);
    session = openSession({ ...settings, timing: INTERACTIVE_TIMING });
    await session.userId();
    return `signed in at ${settings.authUrl}`;
  });
  // Further attempts with a wrong password could lock the account.
  if (session === undefined || keystone.result !== 'ok')
    return {
      connections: [
        keystone,
        ...['Nova', 'Placement', 'Neutron'].map((name) => skipped(name, 'needs Keystone')),
      ],
    };
  const [{ nova, ...found }, ...others] = await Promise.all([
    checkNova(session),
    checkPlacement(session),
    checkNeutron(session),
    checkIfPresent(session, 'Glance', { service: 'image', path: '/images' }),
    checkIfPresent(session, 'Cinder', { service: 'block_storage', path: '/volumes/detail' }),
  ]);
  const rights = (await session.isRestricted()) ? [await checkRights(session, drains)] : [];
  return { connections: [keystone, nova, ...others.flat(), ...rights], ...found };
}

async function checkNova(session: Session) {
  let hypervisor: string | undefined;
  let names: string[] = [];
  const nova = await runCheck(serviceCheck('Nova', 'compute'), async () => {
    const services = await needServices(session);
    const hostsUp = new Set(services.filter(({ state }) => state === 'up').map(({ host }) => host));
    const nodes = await listNodes(
      session,
      services.map(({ host }) => host),
    );
    const up = nodes.filter(({ serviceHost }) => hostsUp.has(serviceHost));
    names = nodes.map(({ name }) => name);
    hypervisor = up[0]?.name;
    await listAggregates(session);
    return `${formatCount(nodes.length, 'hypervisor')}, ${up.length} up`;
  });
  return { nova, hypervisor, names };
}

function checkPlacement(session: Session): Promise<Connection> {
  return runCheck(serviceCheck('Placement', 'placement'), async () => {
    const found = await session({ service: 'placement', method: 'GET', path: '/resource_providers' }, Trees);
    return formatCount(found.resource_providers.length, 'resource provider');
  });
}

async function checkNeutron(session: Session): Promise<Connection> {
  if (!(await session.hasNetwork()))
    return skipped('Neutron', 'not in the catalog, or turned off by `has_network`');
  const check = serviceCheck('Neutron', 'network');
  const fix = `${check.fix} If this Neutron has no agents, set \`has_network: false\` in clouds.yaml.`;
  return runCheck({ ...check, fix }, async () => {
    const { length } = await listAgents(session);
    if (length === 0)
      throw new Error(
        'Neutron lists no agents, which also happens if the user lacks the get_agent permission',
      );
    return formatCount(length, 'agent');
  });
}

async function checkIfPresent(
  session: Session,
  name: string,
  list: Pick<ServiceCall, 'service' | 'path'>,
): Promise<Connection[]> {
  if (!(await session.has(list.service))) return [];
  const fix = `Check that the user has the admin role. Without ${name}, a vTPM or SEV may be noticed only when Nova refuses a migration.`;
  const connection = await runCheck({ ...serviceCheck(name, list.service), fix }, async () => {
    await session({ ...list, method: 'GET', query: { limit: '1' } }, z.object({}));
    return 'answers';
  });
  return [connection];
}

function serviceCheck(name: string, type: string): ConnectionTarget {
  return {
    ...KEYSTONE,
    name,
    address: `its endpoint in the catalog (\`interface\` or \`${type}_endpoint_override\` in clouds.yaml selects another)`,
    fix: `Check that the user has the admin role or one of the roles in config/policy, and that \`openstack catalog show ${type}\` lists a working endpoint for your region and interface.`,
  };
}

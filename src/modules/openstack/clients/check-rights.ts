/**
 * Names each right that a user with a restricted role lacks. The services cannot be asked about their policy, so each
 * right is tried, on a hypervisor and a server of the cloud. Nothing is changed.
 */
import { z } from 'zod';
import { formatCount } from '../../../common/format.ts';
import { type Connection, runCheck } from '../../../core/connections/check.ts';
import { OpenStackError } from '../client/error.ts';
import type { ServiceCall, Session } from '../client/session.ts';

const NO_ID = '00000000-0000-4000-8000-000000000000';
const NOVA = 'os_compute_api:';
const PROVIDERS = 'placement:resource_providers:';

const ServerList = z.object({
  servers: z.array(
    z.looseObject({
      id: z.string(),
      tenant_id: z.string().default(''),
      user_id: z.string().default(''),
      flavor: z.looseObject({}).default({}),
    }),
  ),
});
const HypervisorList = z.object({ hypervisors: z.array(z.object({ id: z.string() })) });
const ActionList = z.object({ instanceActions: z.array(z.object({ request_id: z.string() })) });

/** `drains`: whether a job that disables hypervisors may act. */
export function checkRights(session: Session, drains: boolean): Promise<Connection> {
  const fix =
    'Install the policy files from config/policy in these services. See docs/guides/credentials.md.';
  return runCheck({ name: 'OpenStack rights', address: 'the endpoints in the catalog', fix }, async () => {
    const trial = new Trial(session);
    await Promise.all([tryHypervisors(trial), tryServers(trial)]);
    // Nova checks the policy before it looks for the service, and no service has this id.
    const update = {
      service: 'compute',
      method: 'PUT',
      path: `/os-services/${NO_ID}`,
      body: { status: 'enabled' },
    } as const;
    const mayDisable = (await trial.statusOf(update)) !== 403;
    if (drains && !mayDisable)
      trial.missing.add(`${NOVA}os-services:update (armed jobs need the role nightshift-drainer)`);
    if (trial.missing.size > 0)
      throw new Error(
        [
          `${formatCount(trial.missing.size, 'permission is', 'permissions are')} missing:`,
          ...[...trial.missing].toSorted(),
        ].join('\n'),
      );
    return mayDisable
      ? 'can read the cloud and disable hypervisors; the permissions to migrate, stop and start servers cannot be tested safely'
      : 'can read the cloud, but cannot disable hypervisors';
  });
}

class Trial {
  readonly missing = new Set<string>();
  readonly #session: Session;

  constructor(session: Session) {
    this.#session = session;
  }

  /** Undefined if the call is refused or finds nothing. Nova names the rule in its refusal; for the others it is `rule`. */
  async read<T>(
    rule: string,
    call: Omit<ServiceCall, 'method'>,
    schema: z.ZodType<T>,
  ): Promise<T | undefined> {
    try {
      return await this.#session({ ...call, method: 'GET' }, schema);
    } catch (error) {
      if (!(error instanceof OpenStackError) || (error.status !== 403 && error.status !== 404)) throw error;
      if (error.status === 403)
        this.missing.add(/os_compute_api:[\w:-]+/.exec(error.said ?? '')?.[0] ?? rule);
      return undefined;
    }
  }

  async readAll(
    service: ServiceCall['service'],
    paths: Readonly<Record<string, string>>,
    prefix = '',
  ): Promise<void> {
    for (const [rule, path] of Object.entries(paths))
      await this.read(prefix + rule, { service, path }, z.unknown());
  }

  /** Undefined if the call succeeds. */
  async statusOf(call: ServiceCall): Promise<number | undefined> {
    try {
      await this.#session(call, z.unknown());
      return undefined;
    } catch (error) {
      if (error instanceof OpenStackError && !error.retryable) return error.status;
      throw error;
    }
  }
}

async function tryHypervisors(trial: Trial): Promise<void> {
  const first = { service: 'compute', query: { limit: '1' } } as const;
  const list = await trial.read(
    `${NOVA}os-hypervisors:list-detail`,
    { ...first, path: '/os-hypervisors/detail' },
    HypervisorList,
  );
  const id = list?.hypervisors[0]?.id ?? NO_ID;
  await trial.read(`${NOVA}os-migrations:index`, { ...first, path: '/os-migrations' }, z.unknown());
  const groups = {
    service: 'compute',
    path: '/os-server-groups',
    query: { all_projects: 'true', limit: '1' },
  } as const;
  await trial.read(`${NOVA}os-server-groups:index:all_projects`, groups, z.unknown());
  const ofNova = {
    'os-services:list': '/os-services',
    'os-aggregates:index': '/os-aggregates',
    'os-hypervisors:show': `/os-hypervisors/${id}`,
  };
  await trial.readAll('compute', ofNova, NOVA);
  const provider = `/resource_providers/${id}`;
  const ofPlacement = {
    list: '/resource_providers',
    show: provider,
    'inventories:list': `${provider}/inventories`,
    usages: `${provider}/usages`,
    'traits:list': `${provider}/traits`,
    'allocations:list': `${provider}/allocations`,
  };
  await trial.readAll('placement', ofPlacement, PROVIDERS);
  await trial.readAll('placement', { 'placement:allocations:list': `/allocations/${NO_ID}` });
}

/** Some missing rights cause no error: Nova leaves out a field, ignores a filter, or does not find the server. */
async function tryServers(trial: Trial): Promise<void> {
  const list = async (filter: object) => {
    const call = {
      service: 'compute',
      path: '/servers/detail',
      query: { all_tenants: '1', limit: '1', ...filter },
    } as const;
    return (await trial.read(`${NOVA}servers:detail:get_all_tenants`, call, ServerList))?.servers[0];
  };
  const server = await list({});
  if (server === undefined) return;
  if (!('OS-EXT-SRV-ATTR:hypervisor_hostname' in server))
    trial.missing.add(`${NOVA}os-extended-server-attributes`);
  if (!('extra_specs' in server.flavor)) trial.missing.add(`${NOVA}servers:show:flavor-extra-specs`);
  if ((await list({ host: NO_ID })) !== undefined) trial.missing.add(`${NOVA}servers:allow_all_filters`);
  await trial.readAll('identity', {
    'identity:get_user': `/users/${server.user_id}`,
    'identity:get_project': `/projects/${server.tenant_id}`,
  });

  const path = `/servers/${server.id}`;
  if ((await trial.statusOf({ service: 'compute', method: 'GET', path })) === 404) {
    trial.missing.add("context_is_admin in Nova's policy (required to look up servers in other projects)");
    return;
  }
  const actionsPath = `${path}/os-instance-actions`;
  const actions = await trial.read(
    `${NOVA}os-instance-actions:list`,
    { service: 'compute', path: actionsPath },
    ActionList,
  );
  const ofServer = {
    'servers:show': path,
    'servers:migrations:show': `${path}/migrations/0`,
    'os-instance-actions:show': `${actionsPath}/${actions?.instanceActions[0]?.request_id ?? NO_ID}`,
  };
  await trial.readAll('compute', ofServer, NOVA);
}

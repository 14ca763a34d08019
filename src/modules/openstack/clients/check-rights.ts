/**
 * Names each right that a user with a restricted role lacks. The services cannot be asked about their policy, so each
 * right is tried, on a hypervisor and a server of the cloud. Nothing is changed: a right to change something is tried
 * with a service, host or migration that does not exist, and Nova checks its policy before it looks for that.
 */
import { z } from 'zod';
import { formatCount } from '../../../common/format.ts';
import { type Connection, runCheck } from '../../../core/connections/check.ts';
import { OpenStackError } from '../api/error.ts';
import type { ServiceCall, Session } from '../api/session.ts';

const NO_ID = '00000000-0000-4000-8000-000000000000';
const REFUSALS = new Set<number | undefined>([400, 403, 404, 409]);
const PORT_RULES = "get_port and context_is_advsvc in Neutron's policy";
const NOVA = 'os_compute_api:';
const PROVIDERS = 'placement:resource_providers:';

/** These requests name nothing but the server, so a trial could have an effect. */
const NOT_TRIED =
  'servers:stop, servers:start, servers:confirm_resize, os-unrescue, os-pause-server:pause and os-pause-server:unpause';

const Server = z.looseObject({
  id: z.string(),
  tenant_id: z.string().default(''),
  user_id: z.string().default(''),
  flavor: z.looseObject({}).default({}),
  addresses: z.looseObject({}).default({}),
});
type Server = z.output<typeof Server>;
const ServerList = z.object({ servers: z.array(Server) });
const PortList = z.object({ ports: z.array(z.unknown()) });
const HypervisorList = z.object({ hypervisors: z.array(z.object({ id: z.string() })) });
const ActionList = z.object({ instanceActions: z.array(z.object({ request_id: z.string() })) });

/** `drains`: whether a job that disables hypervisors may act. */
export function checkRights(session: Session, drains: boolean): Promise<Connection> {
  const fix =
    'Install the policy files from config/policy in these services. See docs/guides/openstack-roles.md.';
  return runCheck({ name: 'OpenStack rights', address: 'the endpoints in the catalog', fix }, async () => {
    const trial = new Trial(session);
    const [server] = await Promise.all([tryServers(trial), tryHypervisors(trial)]);
    const refusedDisabling = await trial.refusedAmong(DISABLING);
    const mayDisable = refusedDisabling.length === 0;
    if (drains || mayDisable) {
      const refusedMigrating = server === undefined ? [] : await trial.refusedAmong(migrating(server.id));
      const portsAreHidden = server !== undefined && (await arePortsHidden(session, server));
      for (const rule of [...refusedDisabling, ...refusedMigrating, ...(portsAreHidden ? [PORT_RULES] : [])])
        trial.missing.add(`${rule} (required to drain hypervisors; the role nightshift-drainer has it)`);
    }
    if (trial.missing.size > 0)
      throw new Error(
        [
          `${formatCount(trial.missing.size, 'permission is', 'permissions are')} missing:`,
          ...[...trial.missing].toSorted(),
        ].join('\n'),
      );
    if (!mayDisable) return 'can read the cloud, but cannot disable hypervisors';
    return server === undefined
      ? 'can read the cloud and disable hypervisors; the permissions for servers were not tested, because Nova lists no servers'
      : `can read the cloud, disable hypervisors and migrate servers; ${NOT_TRIED} cannot be tested safely`;
  });
}

/** Calls to Nova, by the rule that allows them. */
type Changes = Readonly<Record<string, Omit<ServiceCall, 'service'>>>;

const DISABLING: Changes = {
  'os-services:update': { method: 'PUT', path: `/os-services/${NO_ID}`, body: { status: 'enabled' } },
};

function migrating(server: string): Changes {
  const action = { method: 'POST', path: `/servers/${server}/action` } as const;
  const migration = `/servers/${server}/migrations/0`;
  return {
    'os-migrate-server:migrate_live': {
      ...action,
      body: { 'os-migrateLive': { host: NO_ID, block_migration: 'auto' } },
    },
    'os-migrate-server:migrate': { ...action, body: { migrate: { host: NO_ID } } },
    'servers:migrations:delete': { method: 'DELETE', path: migration },
    'servers:migrations:force_complete': {
      method: 'POST',
      path: `${migration}/action`,
      body: { force_complete: null },
    },
  };
}

/** Nova reads the ports with the caller's token during a migration. Neutron leaves out what the user may not see. */
async function arePortsHidden(session: Session, { id, addresses }: Server): Promise<boolean> {
  if (Object.keys(addresses).length === 0 || !(await session.hasNetwork())) return false;
  const call = { service: 'network', method: 'GET', path: '/ports', query: { device_id: id } } as const;
  return (await session(call, PortList)).ports.length === 0;
}

/** Nova names the rule in its refusal; the other services do not. */
function ruleIn({ said }: OpenStackError): string | undefined {
  return /os_compute_api:[\w:-]+/.exec(said ?? '')?.[0];
}

class Trial {
  readonly missing = new Set<string>();
  readonly #session: Session;

  constructor(session: Session) {
    this.#session = session;
  }

  /** Undefined if the call is refused or finds nothing. `rule` is reported unless the refusal names another. */
  async read<T>(
    rule: string,
    call: Omit<ServiceCall, 'method'>,
    schema: z.ZodType<T>,
  ): Promise<T | undefined> {
    try {
      return await this.#session({ ...call, method: 'GET' }, schema);
    } catch (error) {
      if (!(error instanceof OpenStackError) || (error.status !== 403 && error.status !== 404)) throw error;
      if (error.status === 403) this.missing.add(ruleIn(error) ?? rule);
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

  /** The rules that refuse their call. */
  async refusedAmong(changes: Changes): Promise<string[]> {
    const refused: string[] = [];
    for (const [rule, call] of Object.entries(changes)) {
      const error = await this.errorOf({ ...call, service: 'compute' });
      if (error?.status === 403) refused.push(ruleIn(error) ?? NOVA + rule);
    }
    return refused;
  }

  /** Undefined if the call succeeds. */
  async errorOf(call: ServiceCall): Promise<OpenStackError | undefined> {
    try {
      await this.#session(call, z.unknown());
      return undefined;
    } catch (error) {
      if (error instanceof OpenStackError && REFUSALS.has(error.status)) return error;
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
  const candidates = {
    service: 'placement',
    path: '/allocation_candidates',
    // No hypervisor has this many, so the answer is small.
    query: { resources: 'VCPU:1000000' },
  } as const;
  await trial.read('placement:allocation_candidates:list', candidates, z.unknown());
}

/**
 * Some missing rights cause no error: Nova leaves out a field, ignores a filter, or does not find the server. Returns the
 * server that was tried, if Nova finds one.
 */
async function tryServers(trial: Trial): Promise<Server | undefined> {
  const list = async (filter: object) => {
    const call = {
      service: 'compute',
      path: '/servers/detail',
      query: { all_tenants: '1', limit: '1', ...filter },
    } as const;
    return (await trial.read(`${NOVA}servers:detail:get_all_tenants`, call, ServerList))?.servers[0];
  };
  const server = await list({});
  if (server === undefined) return undefined;
  if (!('OS-EXT-SRV-ATTR:hypervisor_hostname' in server))
    trial.missing.add(`${NOVA}os-extended-server-attributes`);
  if (!('extra_specs' in server.flavor)) trial.missing.add(`${NOVA}servers:show:flavor-extra-specs`);
  if ((await list({ host: NO_ID })) !== undefined) trial.missing.add(`${NOVA}servers:allow_all_filters`);
  await trial.readAll('identity', {
    'identity:get_user': `/users/${server.user_id}`,
    'identity:get_project': `/projects/${server.tenant_id}`,
  });
  const roles = {
    service: 'identity',
    path: '/role_assignments',
    query: { 'user.id': server.user_id },
  } as const;
  await trial.read('identity:list_role_assignments', roles, z.unknown());

  const path = `/servers/${server.id}`;
  if ((await trial.errorOf({ service: 'compute', method: 'GET', path }))?.status === 404) {
    trial.missing.add(
      "context_is_admin in Nova's policy (required to look up servers in other projects; the user must not also have the role member or reader)",
    );
    return undefined;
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
  return server;
}

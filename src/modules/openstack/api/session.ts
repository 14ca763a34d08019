/** Authenticated calls to OpenStack services, with endpoints from the catalog and a common microversion. */
import type { z } from 'zod';
import { openHttpClient, type SendHttpRequest } from '../../../core/http-client/client.ts';
import {
  type Catalog,
  catalogTypeOf,
  type EndpointQuery,
  findEndpoint,
  hasService,
  identityV3,
  type ServiceType,
} from './catalog.ts';
import { OpenStackError } from './error.ts';
import {
  chooseMicroversion,
  compareMicroversions,
  offerOf,
  type SupportedVersions,
  VersionDocument,
  WANTED,
} from './microversion.ts';
import { openRequester, parseResponse } from './request-with-retry.ts';
import { TIMING } from './retry.ts';
import type { OpenStackSettings } from './settings/settings.ts';
import { type KeystoneIdentity, type KeystoneLogin, openTokenCache } from './token-cache.ts';

const NAMES: Record<ServiceType, string> = {
  compute: 'Nova',
  placement: 'Placement',
  network: 'Neutron',
  identity: 'Keystone',
  image: 'Glance',
  block_storage: 'Cinder',
  baremetal: 'Ironic',
  instance_ha: 'Masakari',
};

const RESTRICTED_ROLES = new Set(['nightshift-reader', 'nightshift-drainer']);

export interface ServiceCall {
  readonly service: ServiceType;
  readonly method: 'GET' | 'PUT' | 'POST' | 'PATCH' | 'DELETE';
  /** Path below the service's endpoint: `/servers/detail`. */
  readonly path: string;
  readonly query?: Readonly<Record<string, string>>;
  readonly body?: object;
  /** The call is below Nova's `/servers`, where a newer microversion returns more. */
  readonly aboutServers?: boolean;
  /** Nova queries all cells, and waits long for a silent one. */
  readonly everyCell?: boolean;
  /** Repeating it has an effect, whatever its method. */
  readonly once?: boolean;
  /** The token has to outlast the migration that this call starts. */
  readonly startsMigration?: boolean;
  readonly headers?: Readonly<Record<string, string>>;
}

/**
 * Makes a call and parses the response. Throws OpenStackError, whose `retryable` says whether the same call may succeed
 * later. GET, PUT and DELETE have already been retried by then. A POST whose response was lost may have been accepted.
 */
export interface Session {
  <T>(call: ServiceCall, schema: z.ZodType<T>): Promise<T>;
  /** Keystone's id of the authenticated user; undefined if Keystone does not return it. */
  userId(): Promise<string | undefined>;
  identity(): Promise<KeystoneIdentity>;
  /** Whether the user has one of the roles in config/policy, and not the admin role. */
  isRestricted(): Promise<boolean>;
  /** Whether an endpoint of the service is configured or in the catalog. */
  has(service: ServiceType): Promise<boolean>;
  /** Whether calls to Nova or Placement use this microversion or a newer one. */
  speaks(service: 'compute' | 'placement', microversion: string): Promise<boolean>;
  /** Whether Nova has this microversion, even if calls use an older one. */
  novaOffers(microversion: string): Promise<boolean>;
  /** The time of Nova's latest response by its own clock, in ms since 1970. Our clock stands in if Nova sends no date. */
  novaTime(): number;
  /** Whether the cloud has Neutron. */
  hasNetwork(): Promise<boolean>;
  /** Whether the catalog lists Manila. */
  hasManila(): Promise<boolean>;
}

interface ServiceEndpoint {
  readonly url: string;
  /** Only for Nova and Placement. */
  readonly microversion?: string;
  readonly microversionOfServers?: string;
  readonly newestOffered?: string;
}

/** Sends no request before the first call. */
export function openSession(
  settings: OpenStackSettings,
  exchange: SendHttpRequest = openHttpClient(settings).send,
): Session {
  const timing = { ...TIMING, ...settings.timing };
  const send = openRequester(timing, exchange);
  const currentLogin = openTokenCache(settings, send, timing.signInMs);
  // Discovered again with every token, so that upgrades of the cloud are noticed.
  const endpoints = new WeakMap<KeystoneLogin, Map<ServiceType, Promise<ServiceEndpoint>>>();
  let novaDate: unknown;

  return Object.assign(session, {
    novaTime: () => (typeof novaDate === 'string' && Date.parse(novaDate)) || Date.now(),
    userId: async () => (await currentLogin()).userId,
    identity: () => currentLogin(),
    async isRestricted() {
      const { roles } = await currentLogin();
      return !roles.includes('admin') && roles.some((role) => RESTRICTED_ROLES.has(role));
    },
    has,
    speaks,
    novaOffers,
    hasNetwork,
    hasManila,
  });

  async function session<T>(call: ServiceCall, schema: z.ZodType<T>): Promise<T> {
    const name = formatCall(call);
    const held = await currentLogin();
    const login =
      call.startsMigration && Date.now() >= held.renewForMigrationsAt ? await currentLogin(held) : held;
    try {
      return await make(call, schema, { name, login });
    } catch (error) {
      if (!(error instanceof OpenStackError) || error.status !== 401) throw error;
      return make(call, schema, { name, login: await currentLogin(login) });
    }
  }

  async function speaks(service: ServiceType, wanted: string): Promise<boolean> {
    const { microversion = '' } = await endpointOf(await currentLogin(), service);
    return compareMicroversions(microversion, wanted) >= 0;
  }

  async function novaOffers(wanted: string): Promise<boolean> {
    const { newestOffered = '' } = await endpointOf(await currentLogin(), 'compute');
    return compareMicroversions(newestOffered, wanted) >= 0;
  }

  async function hasNetwork(): Promise<boolean> {
    return settings.hasNetwork !== false && has('network');
  }

  async function has(service: ServiceType): Promise<boolean> {
    if (settings.endpoints[service] !== undefined) return true;
    const { catalog } = await currentLogin();
    return hasService(catalog, placeOf(catalog, service));
  }

  async function hasManila(): Promise<boolean> {
    return (await currentLogin()).catalog.some(({ type }) =>
      /^(share|sharev2|shared-file-system)$/.test(type),
    );
  }

  async function make<T>(
    { service, method, path, query, body, everyCell, aboutServers, once, headers }: ServiceCall,
    schema: z.ZodType<T>,
    { name, login }: { name: string; login: KeystoneLogin },
  ): Promise<T> {
    const endpoint = await endpointOf(login, service);
    const microversion = aboutServers ? endpoint.microversionOfServers : endpoint.microversion;
    const answer = await send({
      name,
      method,
      url: `${endpoint.url}${path}`,
      ...(query && { query }),
      ...(body && { body }),
      headers: {
        ...(microversion && { 'openstack-api-version': `${service} ${microversion}` }),
        ...headers,
        'x-auth-token': login.token,
      },
      idempotent: method !== 'POST' && !once,
      answerMs: everyCell ? timing.listMs : timing.answerMs,
    });
    if (service === 'compute') novaDate = answer.headers['date'];
    return parseResponse(name, answer, schema);
  }

  function endpointOf(login: KeystoneLogin, service: ServiceType): Promise<ServiceEndpoint> {
    const known = endpoints.getOrInsertComputed(login, () => new Map());
    const found = known.get(service);
    if (found !== undefined) return found;
    const asked = discover(login, service);
    known.set(service, asked);
    asked.catch(() => known.delete(service));
    return asked;
  }

  async function discover(login: KeystoneLogin, service: ServiceType): Promise<ServiceEndpoint> {
    // The authentication URL is known to be reachable, so the catalog is asked for Keystone only on request.
    const usual = service === 'identity' && !settings.lookups?.identity ? settings.authUrl : undefined;
    const listed =
      settings.endpoints[service] ?? usual ?? findEndpoint(login.catalog, placeOf(login.catalog, service));
    if (service === 'identity') return { url: identityV3(listed) };
    const url = withoutProject(listed, login.projectId);
    if (service === 'network') return { url: `${url.replace(/\/v2\.0$/, '')}/v2.0` };
    if (service === 'image') return { url: `${url.replace(/\/v2$/, '')}/v2` };
    if (service === 'baremetal' || service === 'instance_ha')
      return { url: `${url.replace(/\/v1$/, '')}/v1` };
    // Every Cinder accepts the project in the path; only newer ones do without it.
    if (service === 'block_storage')
      return { url: [url.replace(/\/v3$/, ''), 'v3', login.projectId ?? []].flat().join('/') };
    const name = `${NAMES[service]}: GET ${url}/`;
    const answer = await send({
      name,
      method: 'GET',
      url: `${url}/`,
      headers: { 'x-auth-token': login.token },
      idempotent: true,
      answerMs: timing.answerMs,
    });
    const document = parseResponse(name, answer, VersionDocument);
    const offer = offerOf(document);
    const isUnversioned = service === 'compute' && 'versions' in document;
    const choose = (wanted: SupportedVersions) =>
      chooseMicroversion(`${NAMES[service]} at ${url}`, wanted, offer);
    const microversion = choose(WANTED[service]);
    return {
      url: isUnversioned ? `${url}/${offer.id}` : url,
      microversion,
      newestOffered: offer.max,
      microversionOfServers: service === 'compute' ? choose(WANTED.servers) : microversion,
    };
  }

  function placeOf(catalog: Catalog, service: ServiceType): EndpointQuery {
    const type = catalogTypeOf(catalog, service);
    const { interface: face, region } = settings;
    return { type, interface: face, ...(region !== undefined && { region }), ...settings.lookups?.[service] };
  }
}

/** Name for errors: `Nova: GET /servers/detail`. */
export function formatCall({ service, method, path }: ServiceCall): string {
  return `${method} ${path} to ${NAMES[service]}`;
}

/** Removes the project id that old catalogs append to Nova's endpoint. There is no version document below it. */
function withoutProject(url: string, projectId: string | undefined): string {
  const suffix = [`/${projectId}`, '/%(project_id)s'].find((end) => url.endsWith(end));
  return suffix === undefined ? url : url.slice(0, -suffix.length);
}

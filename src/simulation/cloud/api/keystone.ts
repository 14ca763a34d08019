/** Keystone v3: expiring tokens, the service catalog, projects, users and roles. */

import { randomBytes } from 'node:crypto';
import { isMapping } from '../../../common/is-mapping.ts';
import type { ApplicationCredential, Project, User } from '../state.ts';
import type { World } from '../world.ts';
import {
  dispatch,
  ErrorResponse,
  type JsonFields,
  type Route,
  type ServiceHandler,
  type ServiceRequest,
  type ServiceResponse,
} from './http.ts';

export interface KeystoneToken {
  readonly user: User;
  readonly project: Project;
  readonly expiresAt: number;
}

interface Login {
  readonly user: User;
  readonly project: Project;
  readonly credential?: ApplicationCredential;
}

export interface Keystone {
  readonly answer: ServiceHandler;
  /** Authenticates a request to another service. Throws `Refusal` (401) if the token is unknown or expired. */
  readonly check: (ask: ServiceRequest) => KeystoneToken;
}

const DOMAIN = { id: 'default', name: 'Default' };
const ROLE_IDS = { admin: 'f28fe2991f994e8cac50a79efb3e9663', member: '0e0bc94e859640339af246f8d8b7611f' };
const UNEXPECTED_ERROR = 'An unexpected error prevented the server from fulfilling your request.';
const UNAUTHORIZED = 'The request you have made requires authentication.';

/** Tokens are kept in memory only: a restart invalidates them. */
export function openKeystone(world: World): Keystone {
  const tokens = new Map<string, KeystoneToken>();
  const { users, projects } = world.state;

  const routes: readonly Route[] = [
    ['GET', /^\/?$/, ({ url }) => ({ status: 300, body: { versions: { values: [version(url)] } } })],
    ['GET', /^\/v3\/?$/, ({ url }) => ({ status: 200, body: { version: version(url) } })],
    ['POST', /^\/v3\/auth\/tokens$/, signIn],
    ['GET', /^\/v3\/auth\/catalog$/, (ask) => signedIn(ask, () => ({ catalog: catalog(world, ask) }))],
    ['GET', /^\/v3\/projects$/, (ask) => limitedList(ask, 'projects', projects, showProject)],
    [
      'GET',
      /^\/v3\/projects\/([^/]+)$/,
      (ask, id = '') => one(ask, 'project', showProject(projects.find((p) => p.id === id))),
    ],
    ['GET', /^\/v3\/users$/, listUsers],
    [
      'GET',
      /^\/v3\/users\/([^/]+)$/,
      (ask, id = '') => one(ask, 'user', showUserInFull(users.find((u) => u.id === id))),
    ],
    ['GET', /^\/v3\/users\/([^/]+)\/application_credentials\/([^/]+)$/, showCredential],
    ['GET', /^\/v3\/role_assignments$/, listRoles],
    ['GET', /^\/v3\/OS-FEDERATION\/identity_providers$/, listProviders],
  ];

  function check({ headers }: ServiceRequest): KeystoneToken {
    const token = tokens.get(String(headers['x-auth-token']));
    if (token === undefined || token.expiresAt <= world.now) throw unauthorized();
    return token;
  }

  function signIn(ask: ServiceRequest): ServiceResponse {
    const auth = fieldsOf(ask.body, 'auth');
    if (!isMapping(ask.body['auth']))
      throw refused(400, 'Bad Request', 'Expecting to find auth in request body.');
    const identity = fieldsOf(auth, 'identity');
    const { user, project, credential } = isMapping(identity['application_credential'])
      ? byApplicationCredential(identity['application_credential'])
      : byPassword(
          fieldsOf(fieldsOf(identity, 'password'), 'user'),
          fieldsOf(fieldsOf(auth, 'scope'), 'project'),
        );

    // Not seeded: the number of logins must not influence the simulation.
    const id = `gAAAAA${randomBytes(32).toString('base64url')}`;
    const expiresAt = Math.min(world.now + world.state.pace.tokenMs, credential?.expiresAt ?? Infinity);
    const token: KeystoneToken = { user, project, expiresAt };
    tokens.set(id, token);
    const body = {
      token: {
        methods: [credential === undefined ? 'password' : 'application_credential'],
        ...(credential && {
          application_credential: { id: credential.id, name: credential.name, restricted: true },
        }),
        user: {
          domain: DOMAIN,
          id: user.id,
          name: user.name,
          password_expires_at: storedTime(user.passwordExpiresAt),
        },
        audit_ids: [randomBytes(16).toString('base64url')],
        expires_at: keystoneTime(token.expiresAt),
        issued_at: keystoneTime(world.now),
        project: { domain: DOMAIN, ...project },
        is_domain: false,
        roles: [{ id: ROLE_IDS[user.role], name: user.role }],
        catalog: catalog(world, ask),
      },
    };
    return { status: 201, body, headers: { 'x-subject-token': id, vary: 'X-Auth-Token' } };
  }

  function byPassword(named: JsonFields, scope: JsonFields): Login {
    const user = users.find((each) => isMeant(each, named));
    if (user === undefined || named['password'] !== user.password) throw unauthorized();
    if ((user.passwordExpiresAt ?? Infinity) <= world.now)
      throw refused(
        401,
        'Unauthorized',
        `The password is expired and needs to be changed for user: ${user.id}.`,
      );
    const project = projects.find((each) => isMeant(each, scope));
    if (project === undefined || (project.id !== user.projectId && user.role !== 'admin'))
      throw unauthorized();
    return { user, project };
  }

  /** The expiry of the user's password does not matter here. */
  function byApplicationCredential(named: JsonFields): Login {
    const candidates =
      named['id'] === undefined ? users.filter((each) => isMeant(each, fieldsOf(named, 'user'))) : users;
    for (const user of candidates) {
      const credential = user.applicationCredentials?.find((each) => isMeant(each, named));
      const project = projectOf(user);
      if (credential === undefined || project === undefined) continue;
      if (credential.secret !== named['secret'] || (credential.expiresAt ?? Infinity) <= world.now)
        throw unauthorized();
      return { user, project, credential };
    }
    throw noSuchCredential(String(named['id'] ?? named['name']));
  }

  function showCredential(ask: ServiceRequest, userId = '', id = ''): ServiceResponse {
    const { user: caller } = check(ask);
    if (caller.id !== userId && caller.role !== 'admin') throw forbidden('get_application_credential');
    const user = users.find((each) => each.id === userId);
    const credential = user?.applicationCredentials?.find((each) => each.id === id);
    if (user === undefined || credential === undefined) throw noSuchCredential(id);
    const shown = {
      id,
      name: credential.name,
      project_id: user.projectId,
      expires_at: storedTime(credential.expiresAt),
      unrestricted: false,
    };
    return { status: 200, body: { application_credential: shown } };
  }

  function signedIn(ask: ServiceRequest, body: () => object): ServiceResponse {
    check(ask);
    return { status: 200, body: body() };
  }

  function list(ask: ServiceRequest, key: string, rows: readonly (object | undefined)[]): ServiceResponse {
    return signedIn(ask, () => ({
      [key]: rows,
      links: { next: null, self: ask.url + ask.path, previous: null },
    }));
  }

  function one(ask: ServiceRequest, key: 'project' | 'user', row: object | undefined): ServiceResponse {
    check(ask);
    const id = ask.path.split('/').at(-1);
    if (row === undefined) throw refused(404, 'Not Found', `Could not find ${key}: ${id}.`);
    return { status: 200, body: { [key]: row } };
  }

  function listUsers(ask: ServiceRequest): ServiceResponse {
    const [name, backend] = [ask.query.get('name'), world.state.keystone?.users];
    const provider = ask.query.get('idp_id');
    if (provider !== null)
      return limitedList(
        ask,
        'users',
        users.filter(({ identityProvider }) => identityProvider === provider),
        showUser,
      );
    if (backend === 'large directory' && name === null) {
      check(ask);
      throw refused(500, 'Internal Server Error', UNEXPECTED_ERROR);
    }
    const listed = backend === 'other domain' ? users.filter(({ role }) => role === 'admin') : users;
    return limitedList(
      ask,
      'users',
      listed.filter((user) => name === null || user.name === name),
      showUser,
    );
  }

  function limitedList<Row extends Project | User>(
    ask: ServiceRequest,
    key: 'projects' | 'users',
    rows: readonly Row[],
    show: (row: Row) => object | undefined,
  ): ServiceResponse {
    check(ask);
    const { listLimit = Infinity, maxDbLimit, refusesLists } = world.state.keystone ?? {};
    if (refusesLists) throw forbidden(`list_${key}`);
    const query = maxDbLimit === undefined ? undefined : ask.query;
    const limit = Number(query?.get('limit') ?? listLimit);
    const rest = rows.slice(rows.findIndex(({ id }) => id === query?.get('marker')) + 1);
    const page = rest.slice(0, Math.min(limit, maxDbLimit ?? Infinity));
    // Without any limit of its own, a list that `max_db_limit` has cut looks complete.
    if (page.length === rest.length || limit === Infinity) return list(ask, key, page.map(show));
    const self = ask.url + ask.path;
    const next = query ? `${self}?marker=${page.at(-1)?.id}&limit=${page.length}` : null;
    return {
      status: 200,
      body: { [key]: page.map(show), links: { next, self, previous: null }, truncated: true },
    };
  }

  function listRoles(ask: ServiceRequest): ServiceResponse {
    check(ask);
    const { refusesRoles, listLimit = Infinity } = world.state.keystone ?? {};
    if (refusesRoles) throw forbidden('list_role_assignments');
    const [projectId, userId] = [ask.query.get('scope.project.id'), ask.query.get('user.id')];
    const named = ask.query.has('include_names');
    const created = Map.groupBy(Object.values(world.state.servers), (server) => server.userId);
    const stored = users.filter(
      ({ group, identityProvider }) => group === undefined || identityProvider === undefined,
    );
    // `list_limit` cuts each group without a sign, unless one user is asked for.
    const shown = [...Map.groupBy(stored, ({ group }) => group)]
      .flatMap(([group, members]) =>
        group === undefined || userId !== null ? members : members.slice(0, listLimit),
      )
      .filter(
        ({ id, group }) => (userId ?? id) === id && (group === undefined || ask.query.has('effective')),
      );
    const rows = shown.flatMap((user) =>
      [...new Set([user, ...(created.get(user.id) ?? [])].map((one) => one.projectId))]
        .filter((id) => (projectId ?? id) === id && !user.leftProjects?.includes(id))
        .map((id) => ({
          scope: { project: named ? { ...projects.find((one) => one.id === id), domain: DOMAIN } : { id } },
          user: named ? { id: user.id, name: user.name, domain: DOMAIN } : { id: user.id },
          role: named ? { id: ROLE_IDS[user.role], name: user.role } : { id: ROLE_IDS[user.role] },
          links: user.group ? { membership: `${ask.url}/v3/groups/${user.group}/users/${user.id}` } : {},
        })),
    );
    return list(ask, 'role_assignments', rows);
  }

  function listProviders(ask: ServiceRequest): ServiceResponse {
    check(ask);
    if (world.state.keystone?.refusesLists) throw forbidden('list_identity_providers');
    const ids = new Set(users.flatMap(({ identityProvider }) => identityProvider ?? []));
    return list(
      ask,
      'identity_providers',
      Array.from(ids, (id) => ({ id, enabled: true, domain_id: DOMAIN.id })),
    );
  }

  function projectOf({ projectId }: User): Project | undefined {
    return projects.find(({ id }) => id === projectId);
  }

  return {
    check,
    answer: (ask) => dispatch(routes, ask) ?? { status: 404, body: fault(404, 'Not Found', 'Not here.') },
  };
}

function catalog({ state }: World, { url }: ServiceRequest): object[] {
  const base = url.slice(0, -'/identity'.length);
  const services = [
    ['identity', 'keystone', `${base}/identity/v3`],
    ['compute', 'nova', `${base}/compute/v2.1`],
    ['placement', 'placement', `${base}/placement`],
    ['network', 'neutron', `${base}/network`],
    ['image', 'glance', `${base}/image`],
    ['volumev3', 'cinderv3', `${base}/volume/v3`],
    ...(state.masakari ? [['instance-ha', 'masakari', `${base}/instance-ha/v1`] as const] : []),
  ] as const;
  return services.map(([type, name, address]) => ({
    type,
    name,
    endpoints: ['public', 'internal', 'admin'].map((face) => ({
      interface: face,
      region_id: 'RegionOne',
      region: 'RegionOne',
      url: address,
    })),
  }));
}

function version(url: string): object {
  return {
    id: 'v3.14',
    status: 'stable',
    updated: '2020-04-07T00:00:00Z',
    links: [{ rel: 'self', href: `${url}/v3/` }],
  };
}

function showProject(project: Project | undefined): object | undefined {
  return (
    project && {
      ...project,
      domain_id: 'default',
      description: '',
      enabled: true,
      parent_id: 'default',
      is_domain: false,
      tags: [],
      options: {},
    }
  );
}

function showUser(user: User | undefined): object | undefined {
  return (
    user && {
      id: user.id,
      name: user.name,
      ...(user.email !== null && { email: user.email }),
      default_project_id: user.projectId,
      domain_id: 'default',
      enabled: true,
      password_expires_at: storedTime(user.passwordExpiresAt),
      options: {},
    }
  );
}

/** Lists do not say who is federated. */
function showUserInFull(user: User | undefined): object | undefined {
  if (user?.identityProvider === undefined) return showUser(user);
  const protocols = [{ protocol_id: 'openid', unique_id: user.name }];
  return { ...showUser(user), federated: [{ idp_id: user.identityProvider, protocols }] };
}

/** Matches by id, or by name in the only domain. */
function isMeant(each: { readonly id: string; readonly name: string }, asked: JsonFields): boolean {
  return asked['id'] === undefined ? each.name === asked['name'] : each.id === asked['id'];
}

function fieldsOf(fields: JsonFields, key: string): JsonFields {
  const value = fields[key];
  return isMapping(value) ? value : {};
}

/** `2026-11-21T10:11:19.000000Z` */
function keystoneTime(at: number): string {
  return new Date(at).toISOString().replace('Z', '000Z');
}

/** Times from Keystone's database have no time zone: `2026-11-21T10:11:19.000000`. */
function storedTime(at: number | undefined): string | null {
  return at === undefined ? null : keystoneTime(at).slice(0, -1);
}

function noSuchCredential(id: string): ErrorResponse {
  return refused(404, 'Not Found', `Could not find Application Credential: ${id}.`);
}

function forbidden(rule: string): ErrorResponse {
  return refused(
    403,
    'Forbidden',
    `You are not authorized to perform the requested action: identity:${rule}.`,
  );
}

function unauthorized(): ErrorResponse {
  return refused(401, 'Unauthorized', UNAUTHORIZED);
}

function refused(status: number, title: string, message: string): ErrorResponse {
  return new ErrorResponse({ status, body: fault(status, title, message) });
}

function fault(code: number, title: string, message: string): object {
  return { error: { code, message, title } };
}

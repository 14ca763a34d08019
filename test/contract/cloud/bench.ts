/** Test fixture of the cloud contract: clients, raw requests, and servers with injected behaviour. */

import { expect } from 'vitest';
import type { Host } from '../../../src/core/hosts/host.ts';
import { sshHosts } from '../../../src/core/hosts/ssh/ssh.ts';
import { openStackCloud } from '../../../src/modules/openstack/api/cloud.ts';
import { type CloudBench, observe } from './cloud-bench.ts';
import type { Person, Side } from './side.ts';

interface Answered {
  readonly status: number;
  /** Parsed JSON; null if the response has no body. */
  // oxlint-disable-next-line typescript/no-explicit-any -- tests read any part of any response
  readonly body: any;
}

interface Request {
  readonly body?: object;
  /** Nova's microversion; 2.87 by default. */
  readonly microversion?: string;
  readonly token?: string;
}

export interface Bench extends CloudBench {
  readonly side: Side;
  readonly hosts: { host(hypervisor: string): Host };
  /** A raw request to Nova below `/v2.1`, as administrator. */
  nova(method: string, path: string, request?: Request): Promise<Answered>;
  /** A raw request to Placement, as administrator. */
  placement(method: string, path: string, body?: object): Promise<Answered>;
  /** Logs in and returns the token. */
  signIn(person: Person): Promise<string>;
  act(server: string, body: object): Promise<Answered>;
  close(): Promise<void>;
}

export async function openBench(side: Side): Promise<Bench> {
  const cloud = openStackCloud(side.settings, side.inProcess?.exchange);
  const ssh = sshHosts(side.ssh);
  const hosts = side.inProcess ?? ssh;
  const { authUrl } = side.settings;
  const { compute, placement, token: adminToken } = await login(authUrl, side.admin);

  const groups: string[] = [];

  const bench: Bench = {
    ...observe(cloud, (look) => side.until(look)),
    side,
    cloud,
    hosts,
    hv: side.hypervisors,
    hostOf: (hypervisor) => hypervisor.split('.')[0] ?? '',

    async nova(method, path, { body, microversion = '2.87', token = adminToken } = {}) {
      const response = await fetch(`${compute}${path}`, {
        method,
        headers: {
          'x-auth-token': token,
          accept: 'application/json',
          'openstack-api-version': `compute ${microversion}`,
          ...(body && { 'content-type': 'application/json' }),
        },
        ...(body && { body: JSON.stringify(body) }),
      });
      const text = await response.text();
      return { status: response.status, body: text === '' ? null : JSON.parse(text) };
    },

    async placement(method, path, body) {
      const response = await fetch(`${placement}${path}`, {
        method,
        headers: {
          'x-auth-token': adminToken,
          'openstack-api-version': 'placement 1.39',
          ...(body && { 'content-type': 'application/json' }),
        },
        ...(body && { body: JSON.stringify(body) }),
      });
      const text = await response.text();
      return { status: response.status, body: text === '' ? null : JSON.parse(text) };
    },

    dropAllocations: async (consumer) => (await bench.placement('DELETE', `/allocations/${consumer}`)).status,

    signIn: async (person) => (await login(authUrl, person)).token,

    async create(name, { on, migrates, flavor = 'm1.small', group }) {
      const server = {
        name,
        imageRef: side.image,
        flavorRef: flavor,
        networks: 'none',
        host: bench.hostOf(on),
        metadata: migrates === undefined ? {} : { 'lab:migrate': migrates },
      };
      const hints = group === undefined ? {} : { 'os:scheduler_hints': { group } };
      const { status, body } = await bench.nova('POST', '/servers', { body: { server, ...hints } });
      expect(status, JSON.stringify(body)).toBe(202);
      const { id } = body.server;
      await bench.until(async () => expect(await cloud.server(id)).toMatchObject({ status: 'ACTIVE' }));
      return id;
    },

    async group(name, policy = 'anti-affinity') {
      const body = { server_group: { name, policy } };
      const { id } = (await bench.nova('POST', '/os-server-groups', { body })).body.server_group;
      groups.push(id);
      return id;
    },

    act: (server, body) => bench.nova('POST', `/servers/${server}/action`, { body }),

    async stop(server) {
      await bench.act(server, { 'os-stop': null });
      await bench.until(async () => expect(await cloud.server(server)).toMatchObject({ status: 'SHUTOFF' }));
    },

    async close() {
      ssh.close();
      for (const id of groups) await bench.nova('DELETE', `/os-server-groups/${id}`);
      await side.close();
    },
  };
  return bench;
}

async function login(authUrl: string, { name, password, project }: Person) {
  const domain = { id: 'default' };
  const identity = { methods: ['password'], password: { user: { name, password, domain } } };
  const response = await fetch(`${authUrl}/auth/tokens`, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify({ auth: { identity, scope: { project: { name: project, domain } } } }),
  });
  const { token } = (await response.json()) as {
    token: { catalog: { type: string; endpoints: { interface: string; url: string }[] }[] };
  };
  const urlOf = (type: string) => {
    const service = token.catalog.find((each) => each.type === type);
    return service?.endpoints.find((endpoint) => endpoint.interface === 'public')?.url ?? '';
  };
  const subject = response.headers.get('x-subject-token') ?? '';
  return { token: subject, compute: urlOf('compute'), placement: urlOf('placement') };
}

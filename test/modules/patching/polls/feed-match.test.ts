/** Matching a feed's hosts to servers: ambiguous matches are reported. */
import { describe, expect, it } from 'vitest';
import type { Server } from '../../../../src/modules/openstack/fleet/cloud.ts';
import { createHostMatcher, hostName } from '../../../../src/modules/patching/polls/feed-match.ts';
import type { ReportedHost } from '../../../../src/modules/patching/polls/patch-feed.ts';
import { server } from '../../../support/builders.ts';

const WEB_ID = '3f121bb3-473f-47bb-bf44-d10b0ed071f7';
const DB_ID = '91cdc0ee-9a83-415d-9b38-645ecdd0d804';
const web = named(WEB_ID, 'web-1', { addresses: ['172.16.105.23', '192.0.2.7', '2001:db8::17'] });
const db = named(DB_ID, 'My DB_2', { addresses: ['172.16.105.40'], projectId: 'beta' });
const dotted = named('c', 'front.alpha', { addresses: ['10.0.0.5'] });
const namesake1 = named('t1', 'namesake', { addresses: ['10.0.0.6'] });
const namesake2 = named('t2', 'Namesake', { addresses: ['10.0.0.6'], projectId: 'beta' });
const lone = named('l', 'lone', { addresses: ['10.0.0.6'] });
const SERVERS = [web, db, dotted, namesake1, namesake2, lone];
const HOSTS = { 'Old.example.org': DB_ID, 'gone.example.org': 'no-such-id' };

function named(id: string, name: string, more: Partial<Server>): Server {
  return { ...server(name, 'hv1', more), id };
}

function match(host: Partial<ReportedHost>) {
  return createHostMatcher(SERVERS, HOSTS)({ findings: [], ...host });
}

describe('createHostMatcher', () => {
  it.each([
    { by: 'the server ID in the feed', host: { serverId: WEB_ID, hostname: 'namesake' }, id: WEB_ID },
    { by: 'a host name that is the server ID', host: { hostname: WEB_ID.toUpperCase() }, id: WEB_ID },
    {
      by: 'a host name that is the server ID with a domain',
      host: { hostname: `${WEB_ID}.novalocal` },
      id: WEB_ID,
    },
    { by: 'its entry in policy.hosts', host: { hostname: 'old.EXAMPLE.org' }, id: DB_ID },
    { by: 'an address in its name', host: { hostname: 'host-172-16-105-23' }, id: WEB_ID },
    {
      by: 'an address in a name with a domain',
      host: { hostname: 'host-172-16-105-40.nubes.example.org' },
      id: DB_ID,
    },
    { by: 'a floating IP in its name', host: { hostname: '192-0-2-7.example.org' }, id: WEB_ID },
    { by: 'an IPv6 address in its name', host: { hostname: 'host-2001-db8--17.example.org' }, id: WEB_ID },
    {
      by: 'an unabbreviated IPv6 address in its name',
      host: { hostname: '2001-0db8-0-0-0-0-0-0017' },
      id: WEB_ID,
    },
    {
      by: 'a reported address',
      host: { hostname: 'localhost', addresses: ['127.0.0.1', '2001:DB8::17'] },
      id: WEB_ID,
    },
    { by: 'its name', host: { hostname: 'WEB-1' }, id: WEB_ID },
    { by: 'its name without domain', host: { hostname: 'web-1.example.org' }, id: WEB_ID },
    { by: 'its name with Nova’s domain', host: { hostname: 'web-1.novalocal' }, id: WEB_ID },
    {
      by: 'the host name that Nova derives from the server name',
      host: { hostname: 'my-db-2.novalocal' },
      id: DB_ID,
    },
    { by: 'a name with a dot', host: { hostname: 'front.alpha.novalocal' }, id: 'c' },
    {
      by: 'a name with a dot, as newer versions of Nova write it',
      host: { hostname: 'front-alpha.novalocal' },
      id: 'c',
    },
    { by: 'its name within its project', host: { hostname: 'namesake', projectId: 'beta' }, id: 't2' },
    { by: 'its address within its project', host: { addresses: ['10.0.0.6'], projectId: 'beta' }, id: 't2' },
    {
      by: 'its name if several servers share its address',
      host: { hostname: 'lone.x', addresses: ['10.0.0.6'] },
      id: 'l',
    },
  ])('matches a host in the feed to a server by $by', ({ host, id }) => {
    expect(match(host)).toEqual({ is: 'server', id });
  });

  it.each([
    {
      what: 'a name',
      host: { hostname: 'namesake.example.org' },
      candidates: ['t1', 't2'],
      why: '2 servers are named namesake',
    },
    {
      what: 'an address and a name',
      host: { hostname: 'namesake', addresses: ['10.0.0.6'] },
      candidates: ['t1', 't2', 'l'],
      why: '3 servers have the address 10.0.0.6',
    },
    {
      what: 'two addresses in its name',
      host: { hostname: 'a-10-0-0-5.b-172-16-105-40' },
      candidates: ['c', DB_ID],
      why: '2 servers have the address 10.0.0.5 or 172.16.105.40',
    },
  ])('reports a host as ambiguous if several servers share $what', ({ host, candidates, why }) => {
    expect(match(host)).toEqual({ is: 'ambiguous', candidates, why });
  });

  it.each([
    { what: 'with an unknown id, regardless of its name', host: { serverId: 'deleted', hostname: 'web-1' } },
    { what: 'that the policy assigns to a deleted server', host: { hostname: 'gone.example.org' } },
    { what: 'with an unknown address', host: { hostname: 'host-172-16-105-99' } },
    { what: 'of another project', host: { hostname: 'web-1', projectId: 'beta' } },
    { what: 'without a name', host: {} },
    { what: 'with an empty name', host: { hostname: '' } },
    { what: 'with a name that starts like that of a server', host: { hostname: 'web-10' } },
    { what: 'with the name of an inherited property', host: { hostname: '__proto__' } },
    { what: 'with a hostile name', host: { hostname: '=cmd|calc\r\nBcc: a@b <script>' } },
  ])('finds no server for a host $what', ({ host }) => {
    expect(match(host)).toEqual({ is: 'nobody' });
  });

  it('does not match the report of a deleted server to a newer server with the same address and name', () => {
    const heir = named('heir', 'web-1', { addresses: ['10.0.0.9'], createdAt: '2026-11-10T00:00:00Z' });
    const old = named('old', 'web-1', { createdAt: '2026-01-01T00:00:00Z' });
    const of = (servers: Server[], hostname: string, lastReport: string) =>
      createHostMatcher(servers, {})({ hostname, lastReport, findings: [] });

    expect(of([heir], 'host-10-0-0-9', '2026-08-21T03:12:44Z')).toEqual({ is: 'nobody' });
    expect(of([heir], 'web-1', '2026-08-21T03:12:44Z')).toEqual({ is: 'nobody' });
    expect(of([heir], 'web-1', '2026-11-10T00:05:00Z')).toEqual({ is: 'server', id: 'heir' });
    expect(of([heir, old], 'web-1', '2026-08-21T03:12:44Z')).toEqual({ is: 'server', id: 'old' });
  });

  it('does not match an IP address to a server name', () => {
    const servers = [named('x', '10.0.0.9', {}), named('y', 'y', { addresses: ['10.0.0.9'] })];

    expect(createHostMatcher(servers, {})({ hostname: '10.0.0.9', findings: [] })).toEqual({
      is: 'server',
      id: 'y',
    });
  });
});

describe('hostName', () => {
  it.each([
    { host: { hostname: 'web-1', serverId: WEB_ID }, said: 'web-1' },
    { host: { serverId: WEB_ID }, said: WEB_ID },
    { host: { addresses: ['192.0.2.7'] }, said: '192.0.2.7' },
    { host: {}, said: 'a host without a name' },
  ])(
    'identifies a host in messages by its name, server ID or address (expected: $said)',
    ({ host, said }) => {
      expect(hostName({ findings: [], ...host })).toBe(said);
    },
  );
});

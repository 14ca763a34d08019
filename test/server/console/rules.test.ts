import * as fc from 'fast-check';
import { DomUtils, parseDocument } from 'htmlparser2';
import { describe, expect, it } from 'vitest';
import { personOf } from '../../../src/server/pages/access/oidc-sign-in.ts';
import { html } from '../../../src/server/pages/parts/html.ts';
import { localPath, withoutBasePath } from '../../../src/server/pages/parts/links.ts';
import { whenWithDistance } from '../../../src/server/pages/parts/times.ts';
import { changesBetween } from '../../../src/server/pages/preview.ts';
import { jobOfRoute, permissionOfGroups } from '../../../src/server/permissions.ts';

it('shows any text as text, in elements and in attributes', () => {
  fc.assert(
    fc.property(fc.string(), (text) => {
      const elements = DomUtils.findAll(
        () => true,
        parseDocument(html`<p title="${text}">${[text, false]}</p>`.markup).children,
      );
      expect(elements.map((one) => [one.attribs, DomUtils.textContent(one)])).toEqual([
        [{ title: text }, text],
      ]);
    }),
  );
});

it('never leads back to another site', () => {
  const unit = fc.constantFrom('/', '\\', '\t', '\n', '.', '@', 'https:', 'other.example');
  fc.assert(
    fc.property(fc.string({ unit, maxLength: 5 }), (rest) => {
      for (const given of [rest, `/${rest}`])
        expect(new URL(localPath(given), 'https://console.example').host).toBe('console.example');
    }),
  );
});

it.each([
  ['/ops', '/'],
  ['/ops?q=1', '/?q=1'],
  ['/ops/runs', '/runs'],
  ['/runs', '/runs'],
  ['/opsx', '/opsx'],
])('routes %s below the base path /ops as %s', (url, routed) => {
  expect(withoutBasePath(url, '/ops')).toBe(routed);
});

it.each([
  ['2026-11-24T23:30:10Z', 'today 00:30'],
  ['2026-11-24T22:50:00Z', 'yesterday 23:50, 40 min ago'],
  ['2026-11-25T23:10:00Z', 'tomorrow 00:10, in 23 h 40 min'],
  ['2026-09-01T10:00:00Z', 'Tue 1 Sep 12:00'],
  ['2027-01-04T10:00:00Z', 'Mon 4 Jan 2027 11:00'],
])('shows %s in Berlin as "%s"', (at, shown) => {
  expect(whenWithDistance(at, { now: new Date('2026-11-24T23:30:00Z'), zone: 'Europe/Berlin' })).toBe(shown);
});

describe('permissions', () => {
  const groups = {
    ops: 'operate',
    audit: 'read',
    a: { operate: ['x'] },
    b: { operate: ['x', 'y'] },
  } as const;

  it.each([
    [['staff', 'constructor'], undefined],
    [['audit'], 'read'],
    [['audit', 'a', 'b'], { operate: ['x', 'y'] }],
    [['a', 'ops'], 'operate'],
  ])('of the groups %j are %j', (member, may) => {
    expect(permissionOfGroups(member, groups)).toEqual(may);
  });

  it.each([
    ['/api/v1/jobs/:job/runs', { job: 'x' }, 'x'],
    ['/api/v1/runs/:id/cancel', { id: 'x~1~child' }, 'x'],
    ['/api/v1/runs/:id/cancel', { id: 'x' }, undefined],
    ['/api/v1/drains/:hypervisor', {}, 'drain-hypervisor'],
    ['/drains/:hypervisor/end', {}, 'drain-hypervisor'],
    ['/api/v1/replies/:id/accept', { id: 'x~1' }, undefined],
  ])('for %s with %j are those of the job %s', (route, params, job) => {
    expect(jobOfRoute(route, params)).toBe(job);
  });

  it.each([
    [
      { user: 'kim', realm: { roles: ['staff', 'ops'] } },
      { name: 'kim', groups: ['ops'] },
    ],
    [
      { user: 'kim', 'realm.roles': 'audit' },
      { name: 'kim', groups: ['audit'] },
    ],
    [{ user: 'kim', 'realm.roles': 'devops' }, { refused: expect.stringContaining('none of the groups') }],
    [{ user: 'kim', realm: null }, { refused: expect.stringContaining('http.oidc.groupsClaim') }],
    [{ 'realm.roles': ['ops'] }, { refused: expect.stringContaining('http.oidc.nameClaim') }],
  ])('follow from the claims %j', (claims, person) => {
    expect(personOf(claims, { nameClaim: 'user', groupsClaim: 'realm.roles', groups })).toEqual(person);
  });
});

describe('two previews', () => {
  const plan = (id: string, ...lines: string[]) => ({
    id,
    definition: '1',
    options: {},
    notes: [],
    report: { headline: '', lines },
  });

  it.each([
    ['planned in 412 ms at 22:01 UTC', 'planned in 1.2 s at 22:02 UTC'],
    ['done in ~59 min', 'done in ~1 h 2 min'],
    ['as of 2026-11-24T22:00:00.000Z, see job~1', 'as of 2026-11-24T22:00:09.123Z, see job~2'],
  ])('agree on "%s" and "%s"', (before, after) => {
    expect(changesBetween(plan('job~1', before), plan('job~2', after))).toBeUndefined();
  });

  it.each([
    ['11 servers', '12 servers'],
    ['2 hypervisors', '3 hypervisors'],
    ['to fd00::10:11', 'to fd00::10:12'],
    ['to 10.0.0.11:22', 'to 10.0.0.12:22'],
  ])('differ on "%s" and "%s"', (before, after) => {
    expect(changesBetween(plan('job~1', before), plan('job~2', after))).toEqual({
      added: [after],
      removed: [before],
    });
  });

  it('differ if a line occurs once more, or the job has changed', () => {
    const before = plan('job~1', 'stop web');
    expect(changesBetween(before, plan('job~2', 'stop web', 'stop web'))?.added).toEqual(['stop web']);
    expect(changesBetween(before, { ...before, definition: '2' })?.added).toEqual(['Version of the job: 2']);
  });
});

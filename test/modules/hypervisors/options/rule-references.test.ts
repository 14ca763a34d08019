/** Rules that name a project, an aggregate or a hypervisor: they hold, or they are reported. */
import { describe, expect, it } from 'vitest';
import {
  LIVE_ONLY,
  preferenceOf,
} from '../../../../src/modules/hypervisors/obstacles/servers/drain-policy.ts';
import {
  cloudForRules,
  type RulesWithCloudNames,
  referencesOfRules,
} from '../../../../src/modules/hypervisors/options/rule-references.ts';
import { findMismatches } from '../../../../src/modules/openstack/fleet/unmatched-settings.ts';
import { hypervisor, server } from '../../../support/builders.ts';
import { FakeCloud } from '../../../support/fake-cloud.ts';

/** Two domains have a project named web, and p4 is named like the id of another. */
const NAMES = { p1: 'genomics', p2: 'web', p3: 'web', p4: 'p1' };

it.each<[string, RulesWithCloudNames, Record<string, string>]>([
  ['a unique name permits', { projects: { genomics: 'stop' } }, { p1: 'stop' }],
  ['a shared name protects all', { projects: { web: 'never' } }, { p2: 'never', p3: 'never' }],
  ['a shared name permits nothing', { projects: { web: 'stop' } }, {}],
  ['an id comes before a name', { projects: { web: 'ask', p3: 'cold' } }, { p2: 'ask', p3: 'cold' }],
  ['no id lifts a never', { projects: { web: 'never', p3: 'cold' } }, { p2: 'never', p3: 'never' }],
  ['a project gains no permission by its name', { projects: { p1: 'stop' } }, { p1: 'stop' }],
  [
    'a class protects all',
    { classes: [{ class: 'c', project: 'web', drain: 'never' }] },
    { p2: 'never', p3: 'never' },
  ],
  ['a class permits nothing', { classes: [{ class: 'c', project: 'web', drain: 'live' }] }, {}],
])('among projects, %s', async (_, rules, expected) => {
  const servers = Object.keys(NAMES).map((projectId) => server(projectId, 'hv1', { projectId }));
  const fake = new FakeCloud([hypervisor('hv1')], servers);
  for (const [id, name] of Object.entries(NAMES)) fake.namesOfProjects.set(id, name);
  const cloud = cloudForRules(fake, rules);

  const read = await Promise.all(servers.map(async ({ id }) => (await cloud.server(id))!));

  const preferences = read.map((one) => [one.id, preferenceOf(one, { ...LIVE_ONLY, ...rules })?.preference]);
  expect(Object.fromEntries(preferences)).toEqual(expected);
});

it('shows the name of a project that a rule gives by its id', () => {
  const named = server('db', 'hv1', { projectId: 'p1', projectName: 'genomics' });

  expect(preferenceOf(named, { ...LIVE_ONLY, projects: { p1: 'never' } })?.says).toBe(
    'project genomics: never',
  );
});

describe('a setting', () => {
  const check = (rules: RulesWithCloudNames, isComplete = true) =>
    findMismatches(referencesOfRules(rules), {
      hypervisors: [hypervisor('hv1.example.org', { aggregates: ['gpu'] })],
      projects: { names: NAMES, isComplete },
    });

  it('is not reported if all its names exist', () => {
    const projects = { genomics: 'never', p2: 'stop' } as const;

    expect(check({ projects, hosts: ['hv1'], avoid: ['hv1.example.org'], pools: ['gpu'] })).toEqual([]);
  });

  it.each<[RulesWithCloudNames, boolean, string]>([
    [{ classes: [{ class: 'c', project: 'vision' }] }, true, '"vision", but no project has that name or ID.'],
    [{ projects: { web: 'never' } }, false, 'applies to all of them. To choose one, give its ID: p2 and p3.'],
    [
      { projects: { web: 'stop' } },
      true,
      '2 projects have that name, so the setting applies to none of them.',
    ],
    [{ isolatedAggregates: ['gpus'] }, true, 'in an aggregate of that name. Did you mean "gpu"?'],
    [{ rings: [{ aggregate: 'canary' }, 'all'] }, true, 'The option rings names the aggregate "canary"'],
    [{ pools: ['big'] }, true, 'The option pools names the aggregate "big"'],
    [{ avoid: ['hv1'] }, true, 'no hypervisor of that name. Did you mean "hv1.example.org"?'],
    [{ hosts: ['storage'] }, true, 'The option hosts names the hypervisor "storage"'],
  ])('%j is reported', (rules, isIgnored, text) => {
    expect(check(rules)).toMatchObject([{ isIgnored, text: expect.stringContaining(text) }]);
  });

  it('is not called wrong if Keystone shows only the projects that have servers', () => {
    expect(check({ projects: { vision: 'never' } }, false)[0]?.text).toContain('no project with servers');
  });
});

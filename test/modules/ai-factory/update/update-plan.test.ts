/** Update plans with the shipped downtime matrix and the inventory of a site. */
import * as fc from 'fast-check';
import { beforeAll, describe, expect, it } from 'vitest';
import { mergeBundle } from '../../../../src/modules/ai-factory/announcements/merge-announcements.ts';
import { readDowntimeMatrix } from '../../../../src/modules/ai-factory/clients/read-downtime-matrix.ts';
import { formatPlanDowntime } from '../../../../src/modules/ai-factory/releases/format-release.ts';
import type { ReleaseRecord } from '../../../../src/modules/ai-factory/releases/release-record.ts';
import {
  DOWNTIME_CLASSES,
  type DowntimeMatrix,
} from '../../../../src/modules/ai-factory/update/downtime-matrix.ts';
import type { PlanRequest } from '../../../../src/modules/ai-factory/update/plan-format.ts';
import { planUpdate } from '../../../../src/modules/ai-factory/update/update-plan.ts';
import type { Guide } from '../../../../src/modules/ai-factory/update/upgrade-guide.ts';
import {
  AT,
  announced,
  caseOf,
  INVENTORY,
  obtained,
  unlinked,
  withMentionsAdded,
} from '../support/releases.ts';

let matrix: DowntimeMatrix;
beforeAll(async () => {
  const file = new URL('../../../../config/ai-factory/downtime-matrix.yaml', import.meta.url);
  matrix = await readDowntimeMatrix(file.pathname);
});

const URL_OF_GUIDE = 'https://downloads.ai-factory.example/upgrade-guide/2.4.0';
const DROP_IN: Guide = {
  state: 'read',
  url: URL_OF_GUIDE,
  text: 'No manual upgrade steps are required. Upgrading to 2.4.0 from 2.3.9\n is a drop-in replacement.',
};

function verified(over: Parameters<typeof announced>[0] = {}): ReleaseRecord {
  return mergeBundle(
    withMentionsAdded(caseOf(announced(over))),
    obtained({ version: over.version ?? '2.4.0' }),
    AT,
  );
}

function plan(release: ReleaseRecord, over: Partial<PlanRequest> = {}) {
  const cases = over.cases ?? [release];
  return planUpdate({ release, cases, matrix, inventory: INVENTORY, guide: DROP_IN, names: [], ...over });
}

function componentsOf(release: ReleaseRecord, over: Partial<PlanRequest> = {}): readonly string[] {
  return plan(release, over).steps.map(({ component }) => component);
}

const installed = (version: string) => ({ ...INVENTORY, installed: { 'AI Factory': version } });

describe('the components in an update plan', () => {
  it.each([
    { what: 'a patch release', from: '2.4.0', to: '2.4.1', names: [], change: ['paas', 'guest-images'] },
    {
      what: 'a minor release that mentions PaaS',
      from: '2.3.9',
      to: '2.4.0',
      names: ['paas'],
      change: ['paas', 'guest-images'],
    },
    {
      what: 'a minor release that mentions no component',
      from: '25.1.5',
      to: '25.2.0',
      names: [],
      change: ['paas', 'guest-images'],
    },
    {
      what: 'a major release',
      from: '2.4.0',
      to: '3.0.0',
      names: [],
      change: ['openstack', 'paas', 'guest-images'],
    },
    {
      what: 'a release whose first number changes although it ends in .1.0',
      from: '25.1.5',
      to: '26.1.0',
      names: ['paas'],
      change: ['openstack', 'paas', 'guest-images'],
    },
    {
      what: 'a patch release to which an operator has added the other components',
      from: '2.4.0',
      to: '2.4.1',
      names: ['node-os', 'management-cluster', 'inventory-config'],
      change: ['inventory-config', 'management-cluster', 'paas', 'guest-images', 'node-os'],
    },
  ])(
    'given $what, the plan updates the components $change in the configured order',
    ({ from, to, names, change }) => {
      const release = verified({ version: to, level: 'minor', components: names });
      expect(componentsOf(release, { inventory: installed(from) })).toEqual(change);
    },
  );

  it('a mention of a component causes a question, but no downtime', () => {
    const release = mergeBundle(caseOf(announced({ components: ['openstack', 'node-os'] })), obtained(), AT);

    expect(plan(release)).toMatchObject({
      steps: [{ downtime: 'none' }, { downtime: 'none' }],
      tell: [],
      approval: [expect.stringContaining('mentions openstack and node-os')],
    });
  });

  it('the plan still needs a maintenance window if a skipped release asks for one', () => {
    const release = verified({ version: '2.4.1' });
    const cases = [release, verified({ version: '2.4.0', maintenanceWindow: true })];
    expect(plan(release, { cases }).downtime.worst).toBe('maintenance-window');
  });

  it('a node OS release without a bundle updates only the nodes', () => {
    const release = caseOf(unlinked({ version: '2.4.1', nodeOs: true, components: [] }));
    expect(componentsOf(release, { inventory: installed('2.4.0') })).toEqual(['node-os']);
  });

  it('the plan includes the components of a skipped release, even if that release was withdrawn', () => {
    const skipped = caseOf(announced({ version: '2.4.1', components: ['node-os'] }));
    const withdrawn = caseOf(
      announced({ version: '2.4.2', components: ['management-cluster'] }),
      announced({ version: '2.4.2', kind: 'withdrawal', messageId: '<w>' }),
    );
    const release = verified({ version: '2.4.3', components: [] });
    const request = {
      cases: [release, skipped, withdrawn].map(withMentionsAdded),
      inventory: installed('2.4.0'),
    };
    expect(componentsOf(release, request)).toEqual(['management-cluster', 'paas', 'guest-images', 'node-os']);
    expect(plan(release, request).skipped.map(({ version, state }) => [version, state])).toEqual([
      ['2.4.1', 'announced'],
      ['2.4.2', 'withdrawn'],
    ]);
  });
});

describe('the downtime in an update plan', () => {
  it('updating PaaS and guest images causes no downtime and needs no notice', () => {
    expect(plan(verified())).toMatchObject({
      downtime: { worst: 'none', unknown: [] },
      tell: [],
      approval: [],
    });
  });

  it('updating OpenStack needs a maintenance window and a notice to tenants', () => {
    const made = plan(verified({ version: '3.0.0', components: ['openstack'] }));
    expect(made.downtime).toEqual({ worst: 'maintenance-window', windowMinutes: [60, 120], unknown: [] });
    expect(made.tell).toEqual([
      {
        who: 'tenants',
        before: '5wd',
        at: ['tenants@example.org'],
        component: 'openstack',
        why: 'services restart, and the API is briefly unavailable',
      },
    ]);
    expect(made.steps[0]?.commands).toEqual([
      ['platform-setup.sh', '--bootstrap', '--tags', 'docker-registry'],
      ['platform-setup.sh', '--upgrade'],
    ]);
  });

  it('a node OS update takes down one node at a time, after that node is drained', () => {
    const made = plan(verified({ components: ['node-os'] }));
    const step = made.steps.at(-1);
    expect(step).toMatchObject({
      component: 'node-os',
      downtime: 'full-node',
      nodes: { atOnce: 1, totalMinutes: 6 * 45, names: ['ctl1', 'ctl2', 'ctl3', 'cmp1', 'cmp2', 'cmp3'] },
    });
    expect(step?.gates[0]).toMatch(/^no instances are left/);
    expect(step?.gates[1]).toContain("EFI, not 'BIOS PC Compatible (legacy) boot'");
    expect(formatPlanDowntime(made)).toBe('one node down at a time');
  });

  it('the downtime of a node OS update is unknown if the inventory has no nodes or no time per node', () => {
    const { minutesPerNode: _, ...unmeasured } = INVENTORY;
    const release = verified({ components: ['node-os'] });
    const timed = plan(release, { inventory: unmeasured });
    expect(timed.downtime.unknown).toEqual(['Node OS']);
    expect(timed.assumes.at(-1)).toBe(
      'The inventory does not set minutesPerNode, so the time per node is unknown.',
    );
    const counted = plan(release, { inventory: { ...INVENTORY, nodes: {} } });
    expect(counted.assumes.at(-1)).toBe(
      'The inventory lists no nodes, so the number of nodes to reprovision is unknown.',
    );
  });

  it('plans a maintenance window of unknown length if only the announcement asks for a window', () => {
    const made = plan(verified({ maintenanceWindow: true }));
    expect(made.downtime).toEqual({
      worst: 'maintenance-window',
      unknown: ['the maintenance window that the announcement asks for'],
    });
    expect(made.approval).toEqual([
      'the announcement asks for a maintenance window, but the downtime matrix requires none for the changed components',
    ]);
  });
});

describe('whether an update needs approval', () => {
  const read = (text: string): Guide => ({ state: 'read', url: URL_OF_GUIDE, text });

  it.each<[string, Guide, RegExp | undefined]>([
    ['needs no approval if the guide says that there are no manual steps', DROP_IN, undefined],
    [
      'needs no approval if the guide covers the series',
      read('Upgrading to 2.4.0 from 2.3.x is a drop-in replacement.'),
      undefined,
    ],
    [
      'needs approval if the guide does not mention manual steps',
      read('Set `ceph.rgw` in inventory.yml.'),
      /does not rule out manual steps/,
    ],
    [
      'needs approval if the guide says that the release is not a drop-in replacement',
      read('Upgrading is not a drop-in replacement.'),
      /does not rule out/,
    ],
    [
      'needs approval if the guide also asks for steps',
      read('No manual steps are required. Manual step required: x'),
      /requires manual/,
    ],
    [
      'needs approval if the guide is for another release',
      read('No manual steps are required. Upgrading to 2.3.9 from 2.3.8'),
      /is for a different release, 2\.3\.9/,
    ],
    [
      'needs approval if the guide is for another installed version',
      read('Upgrading to 2.4.0 from 2.3.8 is a drop-in replacement.'),
      /from 2\.3\.8, but 2\.3\.9 is installed/,
    ],
    [
      'needs approval if the guide cannot be read',
      { state: 'unreadable', url: URL_OF_GUIDE, why: 'answers 503' },
      /could not be read\. answers 503/,
    ],
    ['needs approval if no guide is known', { state: 'none' }, /no upgrade guide is known for 2\.4\.0/],
  ])(
    'uses the upgrade guide to decide whether an AI Factory update needs approval (%s)',
    (_when, guide, why) => {
      const { approval } = plan(verified(), { guide });
      if (why === undefined) expect(approval).toEqual([]);
      else expect(approval).toEqual([expect.stringMatching(why)]);
    },
  );

  it.each<[string, ReleaseRecord, Partial<PlanRequest>, RegExp]>([
    [
      'the bundle is not verified',
      mergeBundle(caseOf(announced()), obtained({ state: 'unverified', why: 'it is unsigned.' }), AT),
      {},
      /not verified\. It is unsigned\.$/,
    ],
    [
      'the bundle is not available',
      caseOf(announced()),
      {},
      /not available\. The bundle has not been downloaded yet$/,
    ],
    [
      'settings change',
      verified({ components: ['inventory-config'] }),
      {},
      /Configuration \(inventory\) depends on which settings/,
    ],
    [
      'the matrix does not know a component',
      verified({ components: ['paas', 'ceph'] }),
      {},
      /names the component ceph, which is not in the downtime matrix/,
    ],
    [
      'the installed version is unknown',
      verified(),
      { inventory: undefined },
      /the installed version is unknown/,
    ],
    [
      'it skips releases',
      verified(),
      { cases: [caseOf(announced({ version: '2.3.10' }))] },
      /^the update skips 2\.3\.10, for which no upgrade guide is known$/,
    ],
  ])('an update needs approval when %s', (_when, release, over, why) => {
    expect(plan(release, over).approval).toEqual([expect.stringMatching(why)]);
  });
});

describe('plans with nothing to do', () => {
  it.each<[string, ReleaseRecord, string, RegExp]>([
    ['the release is already installed', verified(), '2.4.0', /^2\.4\.0 is already installed$/],
    ['a newer release is installed', verified(), '2.5.0', /^the installed version 2\.5\.0 is newer/],
    [
      'the release was withdrawn',
      caseOf(announced({ kind: 'withdrawal' })),
      '2.3.9',
      /^the release was withdrawn\. /,
    ],
    [
      'the bundle was refused',
      mergeBundle(caseOf(announced()), obtained({ state: 'refused', why: 'it is hostile' }), AT),
      '2.3.9',
      /refused\. It is hostile$/,
    ],
  ])('the update plan has nothing to do when %s', (_when, release, from, why) => {
    const made = plan(release, { inventory: installed(from) });
    expect(made).toMatchObject({ verdict: 'nothing', steps: [], tell: [], approval: [] });
    expect(made.why).toMatch(why);
  });
});

describe('properties of every update plan', () => {
  const ids = ['inventory-config', 'openstack', 'management-cluster', 'paas', 'guest-images', 'node-os'];

  it('every update plan lists each component once in the configured order, reports the worst downtime, and can be stored as JSON', async () => {
    await fc.assert(
      fc.property(
        fc.subarray(ids),
        fc.constantFrom('2.3.8', '2.3.9', '2.4.0', '2.5.0', '3.0.0', undefined),
        fc.boolean(),
        (components, from, nodeOs) => {
          const release = verified({ components, nodeOs });
          const made = plan(release, { inventory: from === undefined ? undefined : installed(from) });
          const orders = made.steps.map(({ component }) => ids.indexOf(component));
          expect(orders).toEqual([...new Set(orders)].toSorted((a, b) => a - b));
          const worst = Math.max(0, ...made.steps.map(({ downtime }) => DOWNTIME_CLASSES.indexOf(downtime)));
          expect(made.downtime.worst).toBe(DOWNTIME_CLASSES[worst]);
          if (made.verdict === 'update')
            for (const id of components) expect(made.steps.map(({ component }) => component)).toContain(id);
          expect(JSON.parse(JSON.stringify(made))).toEqual(made);
        },
      ),
    );
  });
});

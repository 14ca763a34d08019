/** Execution of realistic plans: automatic and manual parts, approvals, notices, and the start of each part. */

import * as fc from 'fast-check';
import { beforeAll, describe, expect, it } from 'vitest';
import { capitalised } from '../../../../src/common/text/sentence.ts';
import { whyNotNow } from '../../../../src/common/time/window.ts';
import { mergeBundle } from '../../../../src/modules/ai-factory/announcements/merge-announcements.ts';
import { readDowntimeMatrix } from '../../../../src/modules/ai-factory/clients/read-downtime-matrix.ts';
import type { ReleaseRecord } from '../../../../src/modules/ai-factory/releases/release-record.ts';
import type { SiteInventory } from '../../../../src/modules/ai-factory/update/site-inventory.ts';
import {
  updateNoticeText,
  updateNoticeToOperators,
} from '../../../../src/modules/ai-factory/update/update-notice-text.ts';
import { planUpdate } from '../../../../src/modules/ai-factory/update/update-plan.ts';
import {
  needsWindow,
  updateStepsOf,
  whyNotUpdate,
  whyOutdated,
} from '../../../../src/modules/ai-factory/update/update-steps.ts';
import {
  findPromisedStart,
  planStartTimes,
  recordNotice,
  whyNoWindow,
  windowMs,
} from '../../../../src/modules/ai-factory/update/update-times.ts';
import {
  AT,
  announced,
  caseOf,
  INVENTORY,
  NIGHTLY,
  obtained,
  SHA_A,
  SHA_B,
  withMentionsAdded,
} from '../support/releases.ts';

const MATRIX = new URL('../../../../config/ai-factory/downtime-matrix.yaml', import.meta.url).pathname;
const ALL = ['inventory-config', 'openstack', 'management-cluster', 'paas', 'guest-images', 'node-os'];
const OPS = ['ops@example.org'];
const NOW = new Date('2026-11-24T10:00:00Z');

let matrix: Awaited<ReturnType<typeof readDowntimeMatrix>>;
beforeAll(async () => {
  matrix = await readDowntimeMatrix(MATRIX);
});

function stepsOf({
  components = ALL,
  inventory = INVENTORY,
  backsUp = false,
}: {
  components?: string[];
  inventory?: SiteInventory;
  backsUp?: boolean;
} = {}) {
  const mail = announced({ version: '3.0.0', level: 'major', components });
  const release = mergeBundle(withMentionsAdded(caseOf(mail)), obtained({ version: '3.0.0' }), AT);
  const text = 'No manual upgrade steps are required.';
  const guide = { state: 'read', url: 'https://downloads.ai-factory.example/guide', text } as const;
  const plan = planUpdate({ release, cases: [release], matrix, inventory, guide, names: [] });
  return updateStepsOf(plan, { operators: OPS, backsUp });
}

describe('the steps of an update', () => {
  it('leaves node-by-node updates and configuration changes to operators', () => {
    const { parts, byHand, agree } = stepsOf({ backsUp: true });

    expect(parts.map(({ component }) => component)).toEqual(ALL.slice(1, -1));
    expect(byHand.map(({ component }) => component)).toEqual(['node-os']);
    expect(agree).toEqual([
      'the downtime of Configuration (inventory) depends on which settings change',
      'Configuration (inventory) must be updated manually: make the changes that this release requires, then answer yes',
    ]);
  });

  it('an update requires approval if there is no backup command or no address for the maintenance notice', () => {
    const told = { components: ['openstack'], inventory: { ...INVENTORY, tell: {} } };

    expect(stepsOf(told).agree).toEqual([
      'the update of OpenStack cannot be undone, and the `backup` option is not set',
      'the inventory has no mail address for tenants, so you must notify them yourself',
    ]);
    expect(stepsOf({ components: ['openstack'], backsUp: true }).agree).toEqual([]);
  });

  it('sends each group of recipients one maintenance notice that covers all components', () => {
    expect(
      stepsOf().notices.map(({ who, to, parts }) => [who, to, parts.map(({ component }) => component)]),
    ).toEqual([
      ['tenants', ['tenants@example.org'], ['openstack']],
      ['operators', OPS, ['management-cluster']],
    ]);
  });
});

it.each<[ReleaseRecord['state'], RegExp]>([
  ['announced', /The bundle is not available/],
  ['waiting', /The bundle is not available/],
  ['unverified', /not verified\. .*nightshift release confirm 3\.0\.0 --sha256/],
  ['refused', /The bundle was refused/],
  ['disputed', /The release has conflicting checksums/],
  ['withdrawn', /The release was withdrawn/],
  ['verified', /The bundle is not on the bastion/],
])('refuses to install a release in the state %s', (state, why) => {
  const release = { ...caseOf(announced({ version: '3.0.0' })), state };

  expect(whyNotUpdate(release, '2.3.9', stepsOf())).toMatch(why);
});

it.each([
  [undefined, {}],
  ['the update was planned from 2.3.8, but 2.3.9 is now installed', { installed: '2.3.8' }],
  ['the update was planned from an unknown version, but 2.3.9 is now installed', { installed: undefined }],
  ['the bundle has changed', { sha256: SHA_B }],
])('checks whether an update plan is out of date (expected reason: %s)', (why, planned) => {
  const release = mergeBundle(caseOf(announced()), obtained(), AT);
  const said = why && `the plan for AI Factory 2.4.0 is out of date. ${capitalised(why)}. Start a new run`;

  expect(whyOutdated(release, '2.3.9', { installed: '2.3.9', sha256: SHA_A, ...planned })).toBe(said);
});

describe('scheduling the update of a component', () => {
  const times = { now: NOW, zone: 'UTC', window: NIGHTLY, told: [] };

  it('a component starts after its notice period, inside its maintenance window, and never before the previous component', async () => {
    const anyTime = fc.date({
      min: new Date('2026-01-01'),
      max: new Date('2027-12-31'),
      noInvalidDate: true,
    });
    const some = fc.subarray(ALL, { minLength: 1 });
    await fc.assert(
      fc.property(anyTime, some, (now, components) => {
        const planned = stepsOf({ components });
        const beginnings = planStartTimes(planned, { ...times, now });
        let before = now;
        for (const part of planned.parts) {
          const begin = beginnings.get(part.component)!;
          expect(begin.getTime()).toBeGreaterThanOrEqual(
            Math.max(before.getTime(), findPromisedStart(part, planned, { ...times, now })),
          );
          if (needsWindow(part)) expect(whyNotNow(NIGHTLY, begin, windowMs(part))).toBeUndefined();
          before = begin;
        }
        expect(beginnings.size).toBe(planned.parts.length);
      }),
      { numRuns: 50 },
    );
  });

  it('a component never starts before the time given in a notice, even if an earlier run sent the notice', () => {
    const planned = stepsOf({ components: ['openstack'] });
    const [tenants] = planned.notices;
    const told = [recordNotice(tenants!, planStartTimes(planned, times), NOW)];
    const later = { ...times, now: new Date('2026-11-27T10:00:00Z'), told };

    expect(told).toEqual([
      {
        who: 'tenants',
        at: NOW.toISOString(),
        notBefore: '2026-12-01T22:00:00.000Z',
        components: ['openstack'],
      },
    ]);
    expect(planStartTimes(planned, later).get('openstack')).toEqual(new Date('2026-12-01T22:00:00Z'));
  });

  it.each([
    ['this job has no `window` configured', undefined],
    [
      'the window nightly is too short: the update needs 2 h 30 min',
      { ...NIGHTLY, times: { ...NIGHTLY.times, startBy: '23:30', backBy: '00:00' } },
    ],
    [undefined, NIGHTLY],
  ])(
    'requires a long enough maintenance window for a component update that needs one (expected error: %s)',
    (why, window) => {
      const [openstack, management] = stepsOf({ components: ['openstack', 'management-cluster'] }).parts;
      const said =
        why &&
        `OpenStack needs a maintenance window, but ${why}. To update without a window, set the \`outsideWindow\` option`;

      expect(whyNoWindow(openstack!, window, NOW)).toBe(said);
      expect(whyNoWindow(management!, window, NOW)).toBeUndefined();
    },
  );

  it('the maintenance notice describes the update for readers who do not know the product', () => {
    const planned = stepsOf({ components: ['openstack'] });

    expect(
      updateNoticeText(planned.notices[0]!, {
        steps: planned,
        beginnings: planStartTimes(planned, times),
        zone: 'UTC',
      }),
    ).toEqual({
      subject: 'Maintenance of OpenStack on or after Tue 1 Dec 2026',
      text: `We are going to update OpenStack.

OpenStack
- When: not before Tue 1 Dec 2026 22:00 UTC, in a maintenance window
- How long: up to 2 h
- What happens: services restart, and the API is briefly unavailable
- Affected: OpenStack API

You do not need to do anything. We will write again when the work has ended.
`,
    });
  });

  it('the notice to operators has an HTML part, and links to the run and to its cancellation', () => {
    const planned = stepsOf({ components: ['management-cluster'] });
    const site = {
      operators: [],
      zone: 'Asia/Tokyo',
      consoleUrl: 'https://nightshift.example.org',
      runId: 'update~1',
    };
    const data = { steps: planned, beginnings: planStartTimes(planned, times), zone: site.zone };

    const mail = updateNoticeToOperators(site, planned.notices[0]!, data);

    expect(mail.to).toEqual(planned.notices[0]!.to);
    expect(mail.html).toContain('https://nightshift.example.org/do/stop?run=update~1');
    expect(mail.html).toContain('https://nightshift.example.org/runs/update~1');
    expect(mail.text).toContain('GMT+9');
  });
});

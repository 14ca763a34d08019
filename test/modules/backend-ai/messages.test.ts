/** Plans, questions and manual steps of a Backend.AI upgrade as operators read them. */

import { expect, it } from 'vitest';
import { renderSections } from '../../../src/core/reports/render-text.ts';
import {
  approvalQuestion,
  describeUpgrades,
  manualStepsFor,
  manualStepsQuestion,
} from '../../../src/modules/backend-ai/messages.ts';
import { sectionItems } from '../../support/report-sections.ts';

const MINOR = { from: '24.03.10', to: '24.03.11', major: false };
const MAJOR = { from: '24.03.11', to: '24.09.0', major: true };
const HOPS = [{ from: '24.03.9', to: '24.03.10', major: false }, MINOR, MAJOR];

it('lists the manual steps of a release series only for the upgrade into that series', () => {
  expect(manualStepsFor(MAJOR, null)).toEqual([expect.stringContaining('PostgreSQL from 15.1 to 16.3')]);
  expect(manualStepsFor({ from: '24.09.0', to: '24.09.1', major: false }, null)).toEqual([]);
  expect(manualStepsFor(MINOR, '==3.12.8')).toEqual([expect.stringContaining('with Python ==3.12.8')]);
});

it('includes the manual steps of a release series that is passed over', () => {
  expect(manualStepsFor({ ...MAJOR, to: '24.12.0' }, null)).toEqual([
    expect.stringContaining('PostgreSQL'),
    expect.stringContaining('config/network/overlay'),
    expect.stringContaining('desired_session_count'),
  ]);
});

const MINUTES = { minorMinutes: 20, majorMinutes: 90 };

it('the plan describes every upgrade and the total downtime', () => {
  const sessions = [{ id: 's1', host: 'a1' }];
  const report = describeUpgrades(HOPS, {
    minutes: MINUTES,
    sessions,
    python: '==3.12.8',
  });

  expect(report.headline).toBe(
    'Upgrading Backend.AI from 24.03.9 to 24.09.0 takes 3 upgrades (1 major). The cluster will be down for ~2 h 10 min in total.',
  );
  expect(report.sheet?.rows.map((row) => row.map(String).join(' '))).toEqual([
    '1 24.03.9 24.03.10 minor ~20 min unknown 1 step',
    '2 24.03.10 24.03.11 minor ~20 min unknown none',
    '3 24.03.11 24.09.0 major ~1 h 30 min unknown 1 step',
  ]);
  expect([...sectionItems(report, 'manual'), ...sectionItems(report, 'before')]).toEqual([
    expect.stringMatching(/^24\.03\.10: Recreate each Python environment/),
    expect.stringMatching(/^24\.09\.0: Upgrade PostgreSQL/),
    'The upgrade will wait for 1 compute session on a1 to end. Notify the users who own them.',
    expect.stringContaining('CHANGELOG'),
  ]);
});

function detailsOf({ details }: ReturnType<typeof approvalQuestion>): string[] {
  return renderSections([{ key: 'details', items: details }], { zone: 'UTC' }).slice(1);
}

it('asks for approval once for all minor upgrades, and again before a major upgrade', () => {
  const minor = approvalQuestion(HOPS, { byHand: [], minutes: MINUTES });
  const major = approvalQuestion([MAJOR], { byHand: ['do this', 'do that'], minutes: MINUTES });

  expect(minor.question).toBe('Upgrade Backend.AI from 24.03.9 to 24.03.10, and then to 24.03.11?');
  expect(detailsOf(minor)).toEqual([
    'The whole cluster will be down for ~40 min in total.',
    expect.stringContaining('sessions'),
    'You will be asked again before the upgrade to 24.09.0.',
    expect.stringMatching(/^Read the changelog: https:\S+$/),
  ]);
  expect(major.question).toBe('Upgrade Backend.AI from 24.03.11 to 24.09.0?');
  expect(detailsOf(major)).toEqual([
    'This is a major upgrade. The whole cluster will be down for ~1 h 30 min in total.',
    expect.stringContaining('sessions'),
    'While the cluster is down, you will need to do these steps:',
    '24.09.0  Do this.',
    '24.09.0  Do that.',
    expect.stringMatching(/^Read the changelog: https:\S+$/),
  ]);
});

it('for Backend.AI 26.4 and later, links to the changelog of the release series and warns that new sessions can still start', () => {
  const asked = approvalQuestion([{ from: '26.4.9', to: '26.4.10', major: false }], {
    byHand: [],
    minutes: MINUTES,
  });

  expect(detailsOf(asked).join(' ')).toMatch(/v2 API still accepts new sessions.*\/CHANGELOG\/26\.4\.md$/);
});

it('the question about manual steps lists them in order and explains what each answer does', () => {
  const asked = manualStepsQuestion(MAJOR, ['do this', 'do that']);

  expect(asked.question).toBe('Have you completed the manual steps for 24.09.0?');
  expect(detailsOf(asked)).toEqual([
    'Backend.AI is down, and its database has been backed up. Do these steps in order:',
    'Step 1  Do this.',
    'Step 2  Do that.',
    'Answer yes to install 24.09.0. To restart 24.03.11 instead, first undo your changes, then answer no.',
  ]);
});

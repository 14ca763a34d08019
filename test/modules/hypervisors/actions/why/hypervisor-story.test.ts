/** What `why` says about a hypervisor: the present first, and nothing that a newer observation has disproved. */

import { expect, it } from 'vitest';
import { whyReport } from '../../../../../src/core/actions/why-report.ts';
import type { Note } from '../../../../../src/core/engine/job.ts';
import { renderReport } from '../../../../../src/core/reports/render-text.ts';
import { explainHypervisor } from '../../../../../src/modules/hypervisors/actions/why/explain-state.ts';
import { withRoles } from '../../../../../src/modules/hypervisors/machine/roles/host-roles.ts';
import { describeHostEvents } from '../../../../../src/modules/hypervisors/outlook/history/describe-host-event.ts';
import { toHistory } from '../../../../../src/modules/hypervisors/outlook/history/event.ts';
import { describeWait } from '../../../../../src/modules/hypervisors/reboot/waits/wait-report.ts';
import type { HostEvent } from '../../../../../src/modules/hypervisors/tables/host-events.ts';
import { type Rows, statusFromRows } from '../../support/stored-facts.ts';
import { waitRow } from '../../support/wait-row.ts';

const at = (time: string) => `2026-11-24T${time}:00.000Z`;
const answer = {
  need: 'yes',
  why: 'a new kernel waits',
  bootId: 'a',
  running: '1',
  next: '2',
  at: Date.parse(at('22:00')),
} as const;
const seen = { at: Date.parse(at('22:00')), up: true, aggregates: [], servers: 4, answer };
const noteBy = (run: string, time: string, note: Omit<Note, 'subject'>) => ({
  run,
  at: at(time),
  note: { subject: 'hypervisor hv02', ...note },
  queue: [],
});

function why(facts: Rows, latestNote?: ReturnType<typeof noteBy>) {
  const status = statusFromRows('hv02', facts);
  const now = Date.parse(at('23:00'));
  const { reboot } = facts;
  const stored: HostEvent[] = [
    { at: answer.at, code: 'checked', facts: { hasAnswered: true, why: answer.why } },
  ];
  if (reboot) stored.push({ at: reboot.at, code: 'rebooted', facts: reboot });
  if (latestNote?.run === 'r2')
    stored.push({ at: Date.parse(latestNote.at), code: 'noted', facts: latestNote.note });
  const events = describeHostEvents(stored, status.why);
  const known = {
    ...explainHypervisor({ ...facts, status, latestNote, now, zone: 'UTC' }),
    history: toHistory(events, 'UTC'),
  };
  return { known, lines: renderReport(whyReport(known), { zone: 'UTC' }).filter(Boolean) };
}

it('starts the explanation of a hypervisor with its current state, and dates any note from an unrelated job', () => {
  const reboot = {
    verdict: 'done',
    at: Date.parse(at('22:30')),
    why: '12 of 12 checks',
    kernel: '2',
    run: 'r1',
    took: [],
  } as const;
  const noted = noteBy('r2', '23:00', { verdict: 'held', why: 'restart-ovs: not started', lines: ['More.'] });

  expect(why({ seen, reboot }, noted).lines).toEqual([
    'hv02 is patched. 12 of 12 checks.',
    'History',
    '  Tue 24 Nov 2026 23:00 UTC  Skipped. restart-ovs: not started.',
    '  Tue 24 Nov 2026 22:30 UTC  The reboot succeeded.',
    '  Tue 24 Nov 2026 22:00 UTC  It was checked. A new kernel waits.',
  ]);
});

const unchecked = noteBy('r1', '21:00', {
  verdict: 'not checked',
  why: 'the host key is unknown',
  lines: ['Add it.'],
});

it('removes a connection error from the text and JSON output once the host has responded', () => {
  const { known, lines } = why({ seen }, unchecked);

  expect(lines[0]).toBe('hv02 needs a reboot. A new kernel waits.');
  expect(JSON.stringify(known)).not.toContain('host key');
});

it('keeps the details of a connection error while the host is not responding', () => {
  const silent = {
    ...seen,
    answer: { need: 'unclear', why: 'no key. Add it', at: Date.parse(at('21:00')) },
  } as const;

  expect(why({ seen: silent }, unchecked).lines.slice(0, 2)).toEqual([
    'hv02 is in an unknown state.',
    expect.stringMatching(/^No key\. Add it\./),
  ]);
});

it('shows the servers that block a hypervisor', () => {
  const sheet = { columns: ['server'], rows: [['gpu-a']] };
  const facts = {
    seen: { ...seen, disabled: 'nightshift r1' },
    activeRun: 'r1',
    wait: waitRow({ run: 'r1', since: Date.parse(at('22:00')) }),
  };

  const { lines } = why(
    facts,
    noteBy('r1', '22:10', { verdict: 'waits', why: '1 server cannot be live-migrated', sheet }),
  );

  expect(lines.slice(0, 5)).toEqual([
    'hv02 needs a reboot but is blocked.',
    expect.stringContaining('cannot be migrated'),
    'It is disabled in Nova, so no new servers are placed on it.',
    'server',
    'gpu-a',
  ]);
});

it('explains in a sentence why a hypervisor is waiting, and mentions only once that it is disabled', () => {
  const disabled = 'nightshift r1: reboot for a new kernel';
  const awaited = {
    server: { id: 'b318', name: 'gpu-a', projectId: 'p' },
    why: 'GPU',
    project: undefined,
    owner: undefined,
    notifiedAt: undefined,
    lifetime: { medianDays: undefined, ninetyDays: undefined, endings: 0 },
    answer: undefined,
    needsAnswer: false,
  };
  const times = { since: Date.parse(at('22:00')), until: Date.parse(at('23:00')) };
  const report = describeWait({ run: 'r1', ...times, servers: [awaited] });

  const { lines } = why(
    {
      seen: { ...seen, disabled },
      activeRun: 'r1',
      wait: waitRow({ run: 'r1', since: Date.parse(at('22:00')) }),
    },
    noteBy('r1', '22:10', { verdict: 'waits', ...report }),
  );

  expect(lines[1]).toBe(
    'Waiting. 1 server cannot be live-migrated (GPU), so it has to be deleted or shut down.',
  );
  expect(lines.filter((line) => line.includes('disabled'))).toHaveLength(1);
});

it('lists the additional roles of a rebooted hypervisor only once', () => {
  const roles = [{ name: 'ceph', label: 'Ceph OSDs' }] as const;
  const result = withRoles({ why: '12 of 12 checks', roles });
  const reboot = {
    verdict: 'done',
    at: Date.parse(at('22:30')),
    why: result,
    reason: {
      code: 'rebooted',
      facts: { kernel: '2', bootMs: 41_000, checks: 12, wasReset: false, updated: [] },
      remarks: [],
    },
    kernel: '2',
    run: 'r1',
    took: [],
  } as const;

  const { lines } = why({ seen: { ...seen, roles }, reboot });

  expect(lines.filter((line) => line.includes('Ceph'))).toEqual(['Host roles: Ceph OSDs.']);
});

it('calls a blocked hypervisor blocked in its history', () => {
  const noted = noteBy('r2', '23:00', { verdict: 'held', code: 'blocked', why: 'its server is locked' });

  expect(why({ seen }, noted).known.history?.[0]?.text).toBe('Blocked. Its server is locked.');
});

/** The report on a hypervisor that is waiting for its servers to be deleted or stopped. */

import { expect, it } from 'vitest';
import { readColumn } from '../../../../../src/core/reports/sheet.ts';
import {
  describeWait,
  type WaitNoteRow,
} from '../../../../../src/modules/hypervisors/reboot/waits/wait-report.ts';

const GPU_A: WaitNoteRow = {
  server: { id: '3f2a0000-aaaa', name: 'gpu-a', projectId: 'p1' },
  why: 'PCI device of class gpu',
  project: 'alpha',
  owner: 'alice@alpha.example',
  notifiedAt: '2026-11-24T23:00:00.000Z',
  lifetime: { medianDays: 3, ninetyDays: 26.04, endings: 41 },
  answer: 'no answer yet',
  needsAnswer: true,
};
const GPU_B: WaitNoteRow = {
  server: { id: '91cc0000-bbbb', name: 'gpu-b', projectId: 'p2' },
  why: 'PCI device of class gpu',
  project: undefined,
  owner: undefined,
  notifiedAt: undefined,
  lifetime: { medianDays: undefined, ninetyDays: undefined, endings: 2 },
  answer: 'its owner agrees',
  needsAnswer: false,
};
const QUESTION = {
  run: 'r1~hv19',
  since: Date.parse('2026-11-24T22:58:00Z'),
  until: Date.parse('2026-12-08T22:58:00Z'),
  servers: [GPU_A, GPU_B],
};

it("lists the owner, the kind and the owner's answer for each server that blocks a hypervisor", () => {
  expect(describeWait(QUESTION)).toEqual({
    why: '2 servers cannot be live-migrated (GPU), so they have to be deleted or shut down, or their owners have to agree to a restart',
    since: '2026-11-24T22:58:00.000Z',
    until: '2026-12-08T22:58:00.000Z',
    sheet: {
      columns: ['server', 'project', 'owner', 'notified', 'answer', 'reason', 'restart from'],
      keys: ['server', 'project', 'owner', 'notified', 'answer', 'reason', 'from'],
      rows: [
        ['gpu-a', 'alpha', 'alice@alpha.example', { at: GPU_A.notifiedAt }, 'no answer yet', null, null],
        ['gpu-b', 'p2', null, null, 'its owner agrees', null, null],
      ],
    },
    lines: [
      'The hypervisor is disabled in Nova, so no new servers are placed on it.',
      'Servers like gpu-a are usually deleted within 3 days of their creation, and 9 in 10 within 26 days 1 h (based on 41 servers).',
      'To record that the owner of gpu-a agrees to a restart: nightshift approve r1~hv19 gpu-a --answer yes',
    ],
  });
});

it('the report on a waiting hypervisor has no column for answers if owners are not answer, and shows devices if they differ between servers', () => {
  const vgpu = { ...GPU_B, why: 'virtual GPU' };
  const servers = [GPU_A, vgpu].map((one) => ({ ...one, answer: undefined, needsAnswer: false }));
  const { why, sheet, lines } = describeWait({ ...QUESTION, servers });

  expect(why).toBe(
    '2 servers cannot be live-migrated (GPU and virtual GPU), so they have to be deleted or shut down',
  );
  expect(readColumn(sheet, 'reason')).toEqual(['GPU', 'virtual GPU']);
  expect(lines).toHaveLength(2);
});

it('says why an owner who has already agreed has not been notified yet', () => {
  const servers = [
    { ...GPU_B, agreed: { from: undefined }, whyNoticeIsDelayed: 'bob already received a mail' },
  ];

  const { why, lines } = describeWait({ ...QUESTION, servers });

  expect(why).toBe(
    'The owner of gpu-b has agreed to a restart, and the notice period starts when the notice is sent',
  );
  expect(lines).toContain(
    'The owner of gpu-b has not been notified yet, because bob already received a mail.',
  );
});

it('keeps the earliest time of a restart as an instant, and out of the stored sentences', () => {
  const from = '2026-11-26T23:00:00.000Z';

  const { why, lines, sheet } = describeWait({ ...QUESTION, servers: [{ ...GPU_B, agreed: { from } }] });

  expect(readColumn(sheet, 'from')).toEqual([{ at: from }]);
  expect([why, ...lines].join(' ')).not.toMatch(/\d\d:\d\d/);
});

/** Updates and required fixes over several simulated days: their mails and their evidence. */
import { expect, it } from 'vitest';
import { DAY_MS } from '../../../../src/common/time/duration.ts';
import { explainSubject } from '../../../../src/core/actions/explain.ts';
import { moduleMetrics } from '../../../../src/core/http/module-metrics.ts';

import {
  CVE,
  FIXED_KERNEL,
  KERNEL_FIX,
  NO_NESTING,
  openFixSite,
} from '../../../support/campaigns/fix-site.ts';

const INSTALL = { install: 'needed' };
const OFFERED = { mirror: { kernel: FIXED_KERNEL } };
const ONE = { hypervisors: 1 };

it('reports the old and the new versions, once for all hosts that received the same update', async () => {
  await using site = await openFixSite({ hypervisors: 2 }, INSTALL);
  site.change(OFFERED);

  const { report } = await site.campaign();

  const text = report?.lines?.join();
  const names = site.hosts.map(({ name }) => name).join(' and ');
  expect(text).toContain(`Updated on ${names}: linux-image-amd64 from 6.1.176-1 to 6.1.177-1.`);
});

it('is reported once while it cannot be installed, and then once with the evidence', async () => {
  await using site = await openFixSite({ hypervisors: 2 }, INSTALL, KERNEL_FIX);
  const reports = async () => (await site.mails()).filter(({ subject }) => subject.includes(CVE));

  await site.day();
  expect(await site.states()).toEqual(['not-available', 'not-available']);
  expect(site.wasDisabled()).toBe(false);
  const metrics = await moduleMetrics(site.engine, new Date(site.world.now), site.config);
  expect(metrics).toContain(`nightshift_fix_hypervisors{fix="${CVE}",state="not-available"} 2`);

  site.change(OFFERED);
  await site.day();
  await site.day();

  expect(await site.states()).toEqual(['fixed', 'fixed']);
  expect((await reports()).map(({ attachments = [] }) => attachments.length)).toEqual([0, 2]);
  expect(await site.mails()).toHaveLength(2);
  const [csv, json] = (await reports()).at(-1)?.attachments ?? [];
  expect(csv?.content).toContain(
    `${site.hosts[0]?.name},fixed,true,false,debian 12,kernel 6.1.177-1,kernel 6.1.177-1,${site.hosts[0]?.boot.id}`,
  );
  expect(JSON.parse(json?.content ?? '')).toMatchObject({ id: CVE, met: true, hypervisors: { length: 2 } });
  const context = { config: site.config, now: new Date(site.world.now) };
  expect((await explainSubject(site.engine, CVE.toLowerCase(), context))?.note.verdict).toBe('done');
});

it('is reported by watch-deadline, which mails the evidence once', async () => {
  await using site = await openFixSite(ONE, INSTALL, KERNEL_FIX);
  const watch = async () => {
    const trigger = { kind: 'cli', by: 'kim' } as const;
    return site.goOn(
      await site.engine.create({ job: 'watch-deadline', options: { fix: CVE }, acting: true, trigger }),
    );
  };
  expect(await watch()).toMatchObject({ state: 'succeeded', report: { code: 'open' } });
  await site.pass(DAY_MS);

  Object.assign(site.hosts[0]!, {
    kernels: [FIXED_KERNEL],
    boot: { ...site.hosts[0]?.boot, kernel: FIXED_KERNEL },
  });
  await watch();
  await site.campaign();

  expect((await site.mails()).map(({ attachments = [] }) => attachments.length)).toEqual([0, 2]);
});

it('is met by its mitigation while the fix is missing, and by the fix later', async () => {
  await using site = await openFixSite(ONE, INSTALL, { ...KERNEL_FIX, mitigation: NO_NESTING });

  await site.campaign();
  expect(await site.states()).toEqual(['mitigated']);

  site.change(OFFERED);
  await site.campaign();
  expect(await site.states()).toEqual(['fixed']);
});

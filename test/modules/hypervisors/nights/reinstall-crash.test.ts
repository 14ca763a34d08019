/** A whole reinstallation, with the daemon killed at each write to the journal of each run. */
import { expect, it } from 'vitest';
import { openReinstallSite, PARALLEL } from '../support/reinstall-site.ts';

const POINTS = (['begin-step', 'pass-point', 'finish-step'] as const).flatMap((script) =>
  (['before', 'after'] as const).map((when) => ({ when, script })),
);

it.for(POINTS)('erases each of six hosts once if the daemon dies $when $script', async (point) => {
  const site = await openReinstallSite({ hosts: 6, options: point.when === 'after' ? PARALLEL : {} });
  // As after any update, a person decides on a reboot that was journalled and never sent.
  const isUnsent = point.when === 'after' && point.script === 'pass-point';
  const killedAt = site.killAtEachStep(point, isUnsent ? /"reboot hv\d"/ : undefined);
  await site.night();
  expect(site.erased()).toHaveLength(2);
  await site.night();

  expect(site.erased().toSorted()).toEqual(['hv1', 'hv2', 'hv3', 'hv4', 'hv5', 'hv6']);
  expect([site.lostDisks(), site.disabled(), await site.openBreakers()]).toEqual([[], [], []]);
  expect(site.events('reboot asked')).toHaveLength(6);
  expect([...killedAt].filter((step) => step.includes('"reinstall hv'))).toHaveLength(6);
});

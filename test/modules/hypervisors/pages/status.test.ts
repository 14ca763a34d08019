/** `status` and `why` agree with the mails, and claim no more than is known. */
import { expect, it, onTestFinished } from 'vitest';
import { DAY_MS } from '../../../../src/common/time/duration.ts';
import { toIso } from '../../../../src/common/time/instant.ts';
import type { Status } from '../../../../src/core/actions/status-schema.ts';
import type { Json } from '../../../../src/core/engine/job.ts';
import { renderReport } from '../../../../src/core/reports/render-text.ts';
import { summarized } from '../../../../src/core/reports/summarize.ts';
import { readView } from '../../../../src/modules/hypervisors/actions/read-view.ts';
import { whyHypervisor } from '../../../../src/modules/hypervisors/actions/why/explain-hypervisor.ts';
import { CLAIMS } from '../../../../src/modules/hypervisors/tables/claims.ts';
import { FIX_EVIDENCE } from '../../../../src/modules/hypervisors/tables/fix-evidence.ts';
import { LAST_SEEN } from '../../../../src/modules/hypervisors/tables/last-seen.ts';
import { KIM } from '../../../core/engine/support/jobs.ts';
import { openTestServer } from '../../../core/http/support/server.ts';
import { REBOOT_JOBS } from '../../../support/reboot-jobs.ts';

const SCHEDULED = 'dryRun: false\njobs: { reboot-hypervisors: { armed: true, schedule: "30 22 * * *" } }';

/** A site with the one hypervisor hv1, whose new kernel came yesterday. */
async function openSite(settings: string, isPatched: boolean, more: Record<string, Json> = {}) {
  const site = await openTestServer({ jobs: REBOOT_JOBS, settings });
  onTestFinished(() => site.close());
  const put = (table: string, value: Json) => site.engine.control.setRow({ table, key: 'hv1', value }, KIM);
  const [at, since] = [toIso(Date.now()), toIso(Date.now() - DAY_MS)];
  const boot = { bootId: 'a', running: isPatched ? '6.1.0-28' : '6.1.0-18', next: '6.1.0-28' };
  const answer = { ...boot, at, need: isPatched ? 'no' : 'yes', why: 'a kernel', updates: { kind: 'none' } };
  const unpatched = isPatched ? {} : { unpatched: { since, bootId: 'a' } };
  await put(LAST_SEEN.name, { at, up: true, aggregates: [], servers: 1, answer, ...unpatched, ...more });
  const kernel = { package: 'kernel', version: '6.1.119-1', stage: 'installed', firstSeen: since };
  const updates = { open: isPatched ? [] : [kernel], listsAt: at, contentAt: at };
  const checked = { at, system: 'debian 12', bootId: 'a', verdicts: {}, atBoot: {}, updates };
  await put(FIX_EVIDENCE.name, { at, answer: checked });
  const status = async (): Promise<string> => {
    const { sections } = (await site.ask('/api/v1/status')).json as Status;
    return renderReport(summarized({ headline: '', sections }), { zone: 'UTC' }).join('\n');
  };
  return { site, put, status };
}

it.for([
  ['with a deadline', 'patchWithin: 14d', 'Needs attention', 'Waiting for others'],
  ['without a deadline', '', 'Waiting for others', 'Needs attention'],
] as const)(
  '%s, an unpatched hypervisor that somebody has disabled has one place',
  async ([, rule, place, other]) => {
    const { status } = await openSite(`${SCHEDULED}\n${rule}`, false, { disabled: 'psu' });

    const text = await status();

    expect(text).toMatch(new RegExp(`${place}\\s+hv1\\s+Disabled by somebody else`));
    expect(text).not.toContain(other);
  },
);

it('calls a patched hypervisor claimed, and says when the claim ends', async () => {
  const { site, put, status } = await openSite(`${SCHEDULED}\npatchWithin: 14d`, true);
  await put(CLAIMS.name, {
    by: 'kim',
    reason: 'disk',
    since: toIso(Date.now()),
    until: '2099-11-27T17:00:00Z',
  });

  const view = await readView(site.engine, { config: site.config, now: new Date() });
  const why = await whyHypervisor(site.engine, 'hv1', view);

  expect(await status()).toContain('hv1 is claimed.');
  expect(why?.report?.headline).toContain('Claimed by kim until Fri 27 Nov 2099');
});

it('does not say that Nightshift is working on an unfinished campaign while no daemon is running', async () => {
  const { site, status } = await openSite(SCHEDULED, false);
  await site.engine.create({
    job: 'reboot-hypervisors',
    options: {},
    trigger: { kind: 'cli' },
    acting: true,
  });

  const text = await status();

  expect(text).toContain('No daemon is running');
  expect(text).toMatch(/Now\s+A run is unfinished\./);
});

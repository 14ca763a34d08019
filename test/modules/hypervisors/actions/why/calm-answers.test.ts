/** What `why`, `hypervisors` and the audit say about hosts and servers with which nothing has gone wrong. */
// @module-tag slow
import { expect, it } from 'vitest';
import { HOUR_MS } from '../../../../../src/common/time/duration.ts';
import { explainSubject } from '../../../../../src/core/actions/explain.ts';
import { whyReport } from '../../../../../src/core/actions/why-report.ts';
import { renderReport } from '../../../../../src/core/reports/render-text.ts';
import { LIST_HYPERVISORS } from '../../../../../src/modules/hypervisors/actions/hypervisors.ts';
import {
  type ConfiguredSite,
  type Edit,
  openConfiguredSite,
} from '../../../../support/campaigns/configured-site.ts';
import { FIXED_KERNEL } from '../../../../support/campaigns/fix-site.ts';
import { smallFleet } from '../../../../support/campaigns/patch-site.ts';

async function openWithUpdate(options: Edit['options'], fleet = smallFleet({ hypervisors: 3, each: 1 })) {
  const edit = { top: { patchWithin: '14d' }, options: { install: 'needed', ...options } };
  const site = await openConfiguredSite(edit, fleet);
  for (const host of site.hosts) host.packages = { mirror: { kernel: FIXED_KERNEL } };
  return site;
}

async function why(site: ConfiguredSite, subject: string): Promise<string[]> {
  const known = await explainSubject(site.engine, subject, site.context());
  return renderReport(whyReport(known!), { zone: 'UTC' }).filter((line) => line !== '');
}

/** The simulated Keystone keeps the lists with which it has started. */
function remove(rows: readonly { readonly id: string }[], id: string): void {
  (rows as unknown[]).splice(
    rows.findIndex((row) => row.id === id),
    1,
  );
}

it('says in which night a waiting host gets its kernel', async () => {
  await using site = await openWithUpdate({ rings: [{ hypervisors: 2 }, 'all'], ringDays: 0.9 });
  await site.night();
  const context = { ...site.context(), config: site.raw() };
  const list = await LIST_HYPERVISORS.run({ state: 'planned' }, context);
  const { name } = list[0]!;

  expect(await why(site, name)).toEqual([
    `${name} should get kernel 6.1.0-51 on Tuesday night.`,
    'Kernel 6.1.0-51 is on trial on other hypervisors until Tue 12 Jan 2027.',
    expect.stringMatching(/The deadline is Mon 25 Jan 2027\.$/),
    'History',
    expect.stringContaining('It was checked.'),
  ]);
  expect(LIST_HYPERVISORS.print(list, context, {})[0]).toMatchObject({
    rows: [expect.arrayContaining([name, 'planned', '6.1.0-50', 'It should be rebooted on Tuesday night.'])],
  });
});

it('knows a shelved server, and its moves', async () => {
  await using site = await openWithUpdate({});
  await site.night();
  const { world } = site;
  const { server: id } = world.log.find((event) => event.what === 'moved')!;
  const server = world.server(id)!;
  world.run(server, null);
  world.unbook(id);
  world.list(server, null);
  Object.assign(server, { vmState: 'shelved_offloaded', power: 4 });

  const run = await site.dryRun();

  expect(run.error).toBeUndefined();
  for (const subject of [id, server.name])
    expect((await why(site, subject)).join('\n')).toMatch(/was shelved.*Nightshift live-migrated it from/s);
});

it('does not leave a server to an owner who has been deleted', async () => {
  await using site = await openWithUpdate({ waitDays: 7 }, smallFleet({ hypervisors: 0, gpus: [1] }));
  const audit = async () => (await site.play('audit-cloud', {})).report?.lines?.join(' ');
  expect(await audit()).toContain('The owner can clear this');
  const { state } = site.world;
  const { userId, projectId } = site.world.server('gpu1-s1')!;
  remove(state.users, userId);
  remove(state.projects, projectId);
  await site.pass(2 * HOUR_MS);

  const report = await audit();

  expect(report).toContain('No owner is known');
  expect(report).not.toMatch(/owner (of \S+ )?can/);
});

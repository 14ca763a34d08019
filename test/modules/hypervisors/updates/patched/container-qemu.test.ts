/** The standing rule on a simulated host whose QEMU is in a container, as with Kolla. */
import { expect, it } from 'vitest';
import { HOUR_MS } from '../../../../../src/common/time/duration.ts';
import { readView } from '../../../../../src/modules/hypervisors/actions/read-view.ts';
import { summarizeRule } from '../../../../../src/modules/hypervisors/outlook/standing-rule/rule-report.ts';
import { openFixSite } from '../../../../support/campaigns/fix-site.ts';

const [SAME, NEWER] = ['1:7.2+dfsg-7+deb12u18', '1:7.2+dfsg-7+deb12u19'];
const WITHOUT_GREP = ['/usr/bin/docker', '/usr/bin/systemctl', 'SETENV: /usr/bin/apt-get'];

/** The container of the only hypervisor was replaced after its guests had started. */
async function openSite(qemu: string, sudoRules?: readonly string[]) {
  const options = { install: 'all', allow: { stop: true }, owners: false };
  const site = await openFixSite({ hypervisors: 1, servers: 2 }, options, undefined, '14d');
  for (const { metadata } of Object.values(site.world.state.servers)) metadata['nightshift:drain'] = 'stop';
  const allow = (rules?: readonly string[]) => {
    site.hosts[0]!.setup = { libvirt: 'docker', sudoRules: rules };
    site.world.changed();
  };
  allow(sudoRules);
  await site.pass(HOUR_MS);
  site.change({ image: { qemu, at: site.world.now } });
  const readRule = async () => {
    const view = await readView(site.engine, { config: site.config, now: new Date(site.world.now) });
    return { ...view.rule!.machines[0]!, summary: summarizeRule(view.rule!, view) };
  };
  return { ...site, allow, readRule };
}

it.each([
  ['the same QEMU', SAME, undefined, 0, 'Nightshift does not update container images.'],
  ['a rebuild of it', `${SAME}+b3`, undefined, 0, 'Nightshift does not update container images.'],
  ['a newer QEMU', NEWER, undefined, 1, 'Nightshift does not update container images.'],
  ['guests that cannot be read', NEWER, WITHOUT_GREP, 0, 'QEMU and libvirt in containers are not checked.'],
])('patches a host with a new container and %s', async (_, qemu, sudoRules, boots, caveat) => {
  await using site = await openSite(qemu, sudoRules);

  await site.day();
  await site.day();

  expect(site.hosts[0]?.boots).toBe(boots);
  expect(await site.readRule()).toMatchObject({
    state: 'up-to-date',
    summary: expect.stringContaining(caveat),
  });
});

it('starts the clock when it first sees the difference, and keeps it while the guests cannot be read', async () => {
  await using site = await openSite(NEWER);
  await site.pass(HOUR_MS);
  const firstCheck = site.world.now;
  await site.dryRun();
  const { state, openUpdates } = await site.readRule();
  expect([state, openUpdates]).toMatchObject([
    'due',
    [{ package: 'container/qemu', version: NEWER, replaces: SAME }],
  ]);
  expect(openUpdates[0]?.firstSeen).toBeGreaterThanOrEqual(firstCheck);

  for (const rules of [WITHOUT_GREP, undefined]) {
    await site.pass(HOUR_MS);
    site.allow(rules);
    await site.dryRun();
    expect((await site.readRule()).openUpdates).toMatchObject([{ firstSeen: openUpdates[0]?.firstSeen }]);
  }
});

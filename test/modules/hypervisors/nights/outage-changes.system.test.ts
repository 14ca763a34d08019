/** Commands, precautions, changes and a restore of Redis in a planned outage, on the real daemon in simulated time. */
import { expect, it, onTestFinished } from 'vitest';
import { MINUTE_MS } from '../../../../src/common/time/duration.ts';
import { explainSubject } from '../../../../src/core/actions/explain.ts';
import { listOrphans } from '../../../../src/core/orphans/find-orphans.ts';
import { undrain } from '../../../../src/modules/hypervisors/actions/maintenance.ts';
import { on, openRackSite, RACK } from '../../../support/campaigns/rack-site.ts';
import { FakeAlertmanager } from '../../../support/fake-site.ts';

type Site = Awaited<ReturnType<typeof openRackSite>>;

const KIM = { by: 'kim', why: 'as agreed' };

/** Returns the function that restores the backup, accepts it and ends the freeze. */
async function backUp(site: Site): Promise<() => Promise<void>> {
  const redis = site.redis.connect();
  onTestFinished(() => redis.disconnect());
  const keys = await redis.keys('*');
  const dumps = await Promise.all(keys.map((key) => redis.dumpBuffer(key)));
  return async () => {
    const restoring = redis.multi().flushall();
    for (const [i, key] of keys.entries()) if (dumps[i]) restoring.restore(key, 0, dumps[i]);
    await restoring.exec();
    await site.engine.control.acceptRedis(KIM);
    await site.engine.control.setMode('', KIM);
  };
}

it('explains a host of an outage, although no campaign has ever checked it', async () => {
  const site = await openRackSite();
  await site.drain('hv3,hv4');

  const known = await explainSubject(site.engine, 'hv3', site.asOperator());

  expect(known?.present?.join(' ')).toContain('The power is cut');
});

it('stops no server for an outage that a restore has brought back, until its command is repeated', async () => {
  const site = await openRackSite();
  await site.drain('hv3,hv4');
  const restore = await backUp(site);
  await site.undrain('hv4,hv3');
  expect(await site.rows()).toEqual([]);

  await restore();
  expect(await site.stages()).toEqual([]);
  await site.pass(10 * MINUTE_MS);

  const command = `nightshift drain hv3 hv4 --from 2027-01-16T05:00Z --until 2027-01-16T18:00Z --reason 'The power is cut' --stop-servers --go`;
  expect(site.subjects().at(-1)).toBe('The outage of hv3 and hv4 is no longer planned');
  expect(site.mailsToOperators().at(-1)?.text).toContain(command);
  expect(JSON.stringify((await site.status()).needs)).toContain('no longer planned');
  await site.passUntil(on(16, '05:05'));
  expect([site.running(RACK).length, site.disabled()]).toEqual([4, []]);

  await site.drain('hv3,hv4', { from: '2027-01-18T05:00', until: '2027-01-18T18:00' });
  await site.passUntil(on(18, '05:05'));
  expect([site.running(RACK), site.subjects().at(-1)]).toEqual([
    [],
    'hv3 and hv4 are ready to be switched off',
  ]);
});

it('leaves the hosts and the stopped servers of an outage as orphans after a restore, and tells owners of their return', async () => {
  const site = await openRackSite({ rules: { owners: {} } });
  await site.drain();
  const restore = await backUp(site);
  await site.passUntil(on(16, '05:05'));

  await restore();
  await site.pass(10 * MINUTE_MS);

  const commands = (await listOrphans(site.engine, site.stateDir)).map(({ command }) => command);
  expect(commands.map(String).toSorted()).toEqual(
    ['hv3', 'hv3', 'hv4', 'hv4'].map((name) => `nightshift orphan return ${name}`),
  );
  expect([await site.rows(), site.running(RACK), site.disabled()]).toEqual([[], [], RACK]);

  const before = site.mailsToOwners().length;
  const trigger = { kind: 'cli', by: 'kim' } as const;
  await site.engine.create({ job: 'return-orphan', options: { hypervisor: 'hv3' }, trigger, acting: true });
  await site.pass(30 * MINUTE_MS);

  expect(site.running(RACK)).toEqual(['db-1']);
  expect(
    site
      .mailsToOwners()
      .slice(before)
      .map(({ subject, text }) => subject + text),
  ).toEqual([expect.stringMatching(/^Your server db-1 is running again/)]);
});

it('calls a late host ready for a new end only after it has seen that no server runs on it', async () => {
  const site = await openRackSite();
  await site.drain();
  await site.passUntil(on(16, '05:05'));
  site.switchOff();
  await site.passUntil(on(16, '19:10'));
  expect(await site.stages()).toEqual(['late', 'late']);

  await undrain('rack-a', { at: '2027-01-17T12:00', why: KIM.why }, site.asOperator());
  expect(await site.stages()).toEqual(['not-ready', 'not-ready']);
  await site.pass(10 * MINUTE_MS);

  expect(await site.stages()).toEqual(['ready', 'ready']);
});

it('takes the words of drain in undrain, in any order or only some of them', async () => {
  const site = await openRackSite();
  await site.drain('hv2,rack-a');
  await expect(site.undrain('hv2,hv1')).rejects.toThrow('hv1 is not in maintenance');

  await site.undrain('rack-a');
  expect(await site.stages()).toEqual(['planned']);
  await site.undrain('rack-a,hv2');

  expect(await site.rows()).toEqual([]);
});

it('runs the commands once at the start of the outage, and only on a host that is empty', async () => {
  const site = await openRackSite();
  site.servers().find(({ name }) => name === 'db-2')!.metadata['nightshift:drain'] = 'never';
  await site.drain('rack-a', { exec: ['sudo systemctl reboot'] });
  await site.passUntil(on(16, '04:55'));
  expect(site.events('reboot asked')).toEqual([]);

  await site.passUntil(on(16, '05:05'));
  await site.pass(30 * MINUTE_MS);

  expect(site.events('reboot asked')).toMatchObject([{ hypervisor: 'hv3' }]);
  expect([await site.stages(), site.running(RACK)]).toEqual([['ready', 'not-ready'], ['db-2']]);
});

it('sets noout and silences the alerts just before the outage, keeps both for a later end, and then undoes them', async () => {
  const alertmanager = new FakeAlertmanager();
  const rules = { silences: [{ matchers: { host: '{{ hypervisor }}' } }] };
  const site = await openRackSite({ rules, clients: { alertmanager } });
  for (const host of Object.values(site.world.state.hypervisors)) host.setup = { services: ['ceph-osd'] };
  const hv3 = site.world.named('hv3');
  expect((await site.drain()).error).toContain('Ceph');
  expect(await site.drain('hv3')).toMatchObject({ state: 'succeeded' });
  await site.passUntil(on(16, '04:20'));
  expect([hv3.noout, alertmanager.silences]).toEqual([undefined, []]);

  await site.passUntil(on(16, '05:05'));
  expect([hv3.noout, await site.stages()]).toEqual([true, ['ready']]);
  site.switchOff(['hv3']);
  await site.undrain('hv3', { at: '2027-01-16T20:00' });
  await site.passUntil(on(16, '19:30'));
  expect([hv3.noout, alertmanager.silences]).toMatchObject([
    true,
    [{ matchers: { host: 'hv3' }, ended: false }],
  ]);
  expect(alertmanager.silences[0]!.until.getTime()).toBeGreaterThan(on(16, '20:00'));

  site.switchOn(['hv3']);
  await site.passUntil(on(16, '20:30'));
  expect([hv3.noout, alertmanager.silences[0]?.ended, site.disabled()]).toEqual([false, true, []]);
});

it('tells operators within a day, and again on the last day, if a role can no longer spare a host', async () => {
  const site = await openRackSite();
  const warnings = () => site.subjects().filter((subject) => subject.includes('can no longer be spared'));
  await site.drain();
  site.world.named('hv3').setup = { services: ['cinder-volume'] };

  await site.pass(25 * 60 * MINUTE_MS);
  expect(warnings()).toHaveLength(1);
  expect(site.mailsToOperators().at(-1)?.text).toContain('Cinder');
  await site.passUntil(on(16, '04:00'));
  expect(warnings()).toHaveLength(2);
});

it('tells owners the reason and the dates even if their servers are stopped at once', async () => {
  const site = await openRackSite({ rules: { owners: {} } });
  const dates = { from: '2027-01-12T22:25', until: '2027-01-13T06:00' };

  await site.drain('rack-a', { ...dates, ignoreLimits: true, outsideWindow: true });
  await site.pass(15 * MINUTE_MS);

  expect(site.running(RACK)).toEqual([]);
  expect(site.mailsToOwners().map(({ text }) => text.replaceAll('\n', ' '))).toEqual([
    expect.stringContaining('The reason: The power is cut'),
  ]);
});

it('says in the preview and at the start that a host which somebody else has disabled stays so', async () => {
  const site = await openRackSite();
  Object.assign(site.world.named('hv4'), { disabled: true, disabledReason: 'disk swap' });
  const sentence = 'Somebody else has disabled hv4: "disk swap". It will stay disabled after the outage.';

  const { report } = await site.drain('hv3,hv4');
  await site.passUntil(on(16, '05:05'));

  expect(report?.headline).toMatch(/^hv3 and hv4 \(2 hypervisors\) are out/);
  expect(report?.sections).toContainEqual({ key: 'disabled', items: [{ text: sentence }] });
  expect(site.mailsToOperators().at(-1)?.text.replaceAll(/\s+/g, ' ')).toContain(sentence);
});

it('takes a day alone as the whole day, in the action and in the options of the job', async () => {
  const site = await openRackSite();
  const dates = (day: number) => ({ from: `2027-01-${day}`, until: `2027-01-${day}` });
  const stored = async () => (await site.rows()).map(({ outage, until }) => [outage?.from, until]);

  await site.drain('rack-a', dates(20));
  expect(await stored()).toEqual([[on(20, '00:00'), on(20, '23:59')]]);

  const options = { hypervisor: 'rack-a', reason: 'The power is cut', stopServers: true, ...dates(21) };
  await site.engine.create({
    job: 'drain-hypervisor',
    options,
    trigger: { kind: 'cli', by: 'kim' },
    acting: true,
  });
  await site.pass(10 * MINUTE_MS);
  expect(await stored()).toEqual([[on(21, '00:00'), on(21, '23:59')]]);
});

const SUNDAY = { from: '2027-01-17T05:00', until: '2027-01-17T18:00' };

it('takes a new reason from a repeated command, and tells the owners', async () => {
  const site = await openRackSite({ rules: { owners: {} } });
  await site.drain();

  await site.drain('rack-a', { reason: 'New switches' });
  await site.drain('rack-a', { reason: 'New cables' });

  expect(await site.rows()).toMatchObject([{ reason: 'New cables', until: on(16, '18:00') }]);
  expect(
    site.mailsToOwners().map(({ text }) => /The reason: (.*?)\./.exec(text.replaceAll('\n', ' '))?.[1]),
  ).toEqual(['The power is cut', 'New switches', 'New cables']);
});

it('refuses a new reason once the old one is in Nova', async () => {
  const site = await openRackSite();
  await site.drain();
  await site.passUntil(on(16, '03:00'));

  const { error } = await site.drain('rack-a', { reason: 'New switches' });

  expect(error).toContain("--reason 'The power is cut'");
  expect(await site.rows()).toMatchObject([{ reason: 'The power is cut', until: on(16, '18:00') }]);
});

it('changes the dates of the hosts that are left, and takes back one that was taken out', async () => {
  const site = await openRackSite();
  await site.drain();
  await site.undrain('hv4');

  expect(JSON.stringify(await site.status())).toContain('It no longer includes hv4.');
  expect((await site.drain('hv3', { ...SUNDAY, takeOver: true })).error).toContain('takeOver');
  expect(await site.rows()).toMatchObject([{ until: on(16, '18:00') }]);

  await site.drain('hv3', SUNDAY);
  expect(await site.rows()).toMatchObject([{ name: 'rack-a', until: on(17, '18:00') }]);
  expect(await site.stages()).toEqual(['planned']);

  await site.drain('rack-a', SUNDAY);
  expect(await site.stages()).toEqual(['planned', 'planned']);
});

it('calls no host ready to be switched off that was taken out of its outage', async () => {
  const site = await openRackSite();
  await site.drain();
  await site.undrain('hv4');

  await site.passUntil(on(16, '05:05'));

  expect([site.disabled(), site.subjects().at(-1)]).toEqual([['hv3'], 'hv3 is ready to be switched off']);
  expect(site.mailsToOperators().at(-1)?.text).toContain('Do not switch off hv4');
});

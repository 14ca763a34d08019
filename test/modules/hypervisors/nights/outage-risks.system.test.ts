/** What endangers a planned outage is told in time, and its precautions stay in place. On the real daemon in simulated time. */

import { expect, it } from 'vitest';
import { DAY_MS, HOUR_MS, MINUTE_MS } from '../../../../src/common/time/duration.ts';
import { describeEndangered } from '../../../../src/core/actions/endangered.ts';
import { handbackDir, handbackIn } from '../../../../src/core/installation/handback.ts';
import type { Matchers, Silence } from '../../../../src/core/monitoring/monitoring.ts';
import { APPLIED_COMMANDS } from '../../../../src/modules/hypervisors/tables/applied-commands.ts';
import { undoInstructionsFor } from '../../../../src/modules/hypervisors/tables/hand-back.ts';
import { on, openRackSite, RACK } from '../../../support/campaigns/rack-site.ts';
import { FakeAlertmanager } from '../../../support/fake-site.ts';

type Site = Awaited<ReturnType<typeof openRackSite>>;

const KIM = { by: 'kim', why: 'an incident' };
const AT_RISK = 'The outage of rack-a on Sat 16 Jan 05:00 UTC is at risk';
const MISSING = 'A precaution is missing in the outage of rack-a';
const silences = [{ matchers: { host: '{{ hypervisor }}' } }];

class ShakyAlertmanager extends FakeAlertmanager {
  isDown = false;

  override alerts(matchers: Matchers) {
    return this.isDown ? Promise.reject(new Error('connection refused')) : super.alerts(matchers);
  }

  override silence(wanted: Silence) {
    return this.isDown ? Promise.reject(new Error('connection refused')) : super.silence(wanted);
  }
}

const needs = async (site: Site) => (await site.status()).needs.map(({ headline }) => headline);
const lastMail = (site: Site) => site.mailsToOperators().at(-1)?.text.replaceAll(/\s+/g, ' ');

it.for([
  ['a freeze', 'freeze', (site: Site) => site.engine.control.setMode('freeze', KIM), 'Work is frozen'],
  ['dryRun', 'reload', (site: Site) => site.reload({ dryRun: true }), 'dryRun: true'],
  ['disarming', 'reload', (site: Site) => site.reload({ jobs: {} }), 'not armed for hv3 and hv4'],
] as const)(
  'says at once that %s endangers an outage, and mails it within a day',
  async ([, kind, hold, why]) => {
    const site = await openRackSite();
    await site.drain();
    expect([await needs(site), await describeEndangered({ kind: 'reload' }, site.asOperator())]).toEqual([
      [],
      undefined,
    ]);

    await hold(site);

    expect(await describeEndangered({ kind }, site.asOperator())).toContain(AT_RISK);
    expect(await needs(site)).toContain(AT_RISK);
    await site.passUntil(site.world.now + DAY_MS + HOUR_MS);
    expect(site.subjects()).toContain(AT_RISK);
    const warning = site.mailsToOperators().findLast(({ subject }) => subject.includes(AT_RISK));
    expect(warning?.text.replaceAll(/\s+/g, ' ')).toContain(why);
  },
);

it('closes its hosts within minutes of a thaw, if a freeze has kept them open', async () => {
  const site = await openRackSite();
  await site.drain();
  await site.engine.control.setMode('freeze', KIM);
  await site.passUntil(on(15, '23:20'));
  expect(site.disabled()).toEqual([]);

  await site.engine.control.setMode('', KIM);
  await site.pass(5 * MINUTE_MS);

  expect(site.disabled()).toEqual(RACK);
});

it('says that a freeze keeps its hosts in service at their shutdown, and then blames nobody for enabling them', async () => {
  const site = await openRackSite();
  await site.drain();
  await site.engine.control.setMode('freeze', KIM);
  await site.passUntil(on(16, '04:40'));
  const readHosts = async () => Object.values((await site.rows())[0]!.hosts);

  expect(site.disabled()).toEqual([]);
  for (const { problem } of await readHosts())
    expect(problem).toBe(
      'it is not disabled, so it can get new servers. A freeze was set by kim: an incident',
    );
  const need = (await site.status()).needs.find(({ headline }) => headline.endsWith('needs attention'));
  expect(need?.command).toBe('nightshift thaw');

  await site.engine.control.setMode('', KIM);
  await site.passUntil(on(16, '05:05'));

  expect([site.disabled(), await site.stages()]).toEqual([RACK, ['ready', 'ready']]);
  expect(site.subjects().filter((subject) => subject.includes('again'))).toEqual([]);
  for (const { closedAt } of await readHosts()) expect(closedAt).toBeGreaterThanOrEqual(on(16, '04:40'));
});

it('finds within a day that SSH and Alertmanager fail, and within an hour that they work again', async () => {
  const alertmanager = new ShakyAlertmanager();
  const site = await openRackSite({ rules: { silences }, clients: { alertmanager } });
  await site.drain();
  alertmanager.isDown = true;
  const reconnect = site.network.cutSsh(['hv4']);

  await site.passUntil(site.world.now + DAY_MS + HOUR_MS);

  expect([site.subjects(), await needs(site)]).toEqual([[AT_RISK], [AT_RISK]]);
  expect(lastMail(site)).toMatch(/cannot check hv4 over SSH.*alerts cannot be silenced/);
  alertmanager.isDown = false;
  reconnect();
  await site.passUntil(site.world.now + HOUR_MS + 10 * MINUTE_MS);
  expect([site.subjects(), await needs(site)]).toEqual([[AT_RISK], []]);
});

it('mails operators once, a day ahead, what will happen', async () => {
  const site = await openRackSite();
  await site.drain();

  await site.passUntil(on(16, '04:00'));

  expect(site.subjects()).toEqual(['The outage of rack-a begins on Sat 16 Jan 05:00 UTC']);
  expect(site.mailsToOperators()[0]!.at).toBeLessThan(on(15, '05:15'));
  expect(lastMail(site)).toContain(
    'On Sat 16 Jan 04:30 UTC, Nightshift shuts down 2 servers: db-1 and db-2.',
  );
});

it('takes each precaution on its own, reports a missing one once, and renews it within the hour', async () => {
  const alertmanager = new ShakyAlertmanager();
  const holdOff = [{ name: 'backups', on: 'hv1', before: ['true'], after: ['true'] }];
  const site = await openRackSite({ rules: { silences, holdOff }, clients: { alertmanager } });
  const applied = async () => (await site.engine.control.rows(APPLIED_COMMANDS)).size;
  const silenced = () => alertmanager.silences.filter(({ ended }) => !ended).length;
  await site.drain();
  await site.passUntil(on(16, '04:20'));
  alertmanager.isDown = true;

  await site.passUntil(on(16, '05:05'));
  expect([site.running(RACK), (await applied()) > 0]).toEqual([[], true]);
  site.switchOff();
  await site.passUntil(on(16, '07:30'));
  expect(site.subjects().filter((subject) => subject === MISSING)).toHaveLength(1);
  expect(await needs(site)).toContain(MISSING);

  alertmanager.isDown = false;
  await site.passUntil(on(16, '08:40'));
  expect([silenced(), await needs(site)]).toEqual([2, []]);
  alertmanager.silences.splice(0);
  await site.passUntil(on(16, '09:50'));
  expect(silenced()).toBe(2);

  site.switchOn();
  await site.undrain();
  await site.pass(20 * MINUTE_MS);
  expect([silenced(), await applied(), site.disabled()]).toEqual([0, 0, []]);
});

it('disables a closed host again within minutes if somebody enables it, and tells operators once', async () => {
  const site = await openRackSite();
  await site.drain();
  await site.passUntil(on(15, '23:30'));

  for (let times = 0; times < 2; times += 1) {
    Object.assign(site.world.named('hv3'), { disabled: false, disabledReason: null });
    await site.pass(20 * MINUTE_MS);
    expect(site.disabled()).toEqual(RACK);
  }

  expect(site.subjects().filter((subject) => subject.includes('disabled hv3 again'))).toHaveLength(1);
});

it('stops a server with the policy stop for --stop-servers alone', async () => {
  const site = await openRackSite();
  site.servers().find(({ name }) => name === 'db-2')!.metadata['nightshift:drain'] = 'stop';
  const request = { from: undefined, until: '2h', reason: 'disk swap' };

  expect((await site.drain('hv4', { ...request, stopServers: false })).error).toContain('add --stop-servers');
  await site.drain('hv4', request);
  await site.pass(10 * MINUTE_MS);

  expect([site.running(['hv4']), await site.stages()]).toEqual([[], ['ready']]);
});

it('tries a holdOff command again that has failed at the shutdown, and undoes it at the end', async () => {
  const holdOff = [{ name: 'backups', on: 'hv1', before: ['true'], after: ['true'] }];
  const site = await openRackSite({ rules: { holdOff } });
  const applied = async () => (await site.engine.control.rows(APPLIED_COMMANDS)).has('hv3 backups');
  await site.drain('hv3');
  await site.passUntil(on(16, '04:20'));
  const reconnect = site.network.cutSsh(['hv1']);
  await site.passUntil(on(16, '05:05'));
  site.switchOff(['hv3']);
  await site.passUntil(on(16, '06:30'));
  expect(await applied()).toBe(false);
  expect(await needs(site)).toContain('A precaution is missing in the outage of hv3');

  reconnect();
  await site.passUntil(on(16, '07:40'));
  expect([await applied(), await needs(site)]).toEqual([true, []]);

  site.switchOn(['hv3']);
  await site.undrain('hv3');
  await site.pass(20 * MINUTE_MS);
  expect([await applied(), site.disabled()]).toEqual([false, []]);
});

async function planCephOutage(): Promise<Site> {
  const site = await openRackSite();
  for (const host of Object.values(site.world.state.hypervisors)) host.setup = { services: ['ceph-osd'] };
  await site.drain('hv3');
  await site.passUntil(on(16, '04:20'));
  return site;
}

it('sets noout again within the hour, and only reports its lack during a freeze', async () => {
  const site = await planCephOutage();
  const hv3 = site.world.named('hv3');
  await site.passUntil(on(16, '05:05'));
  site.switchOff(['hv3']);

  hv3.noout = false;
  await site.passUntil(on(16, '06:15'));
  expect([hv3.noout, await needs(site)]).toEqual([true, []]);

  await site.engine.control.setMode('freeze', KIM);
  hv3.noout = false;
  await site.passUntil(on(16, '07:25'));
  expect([hv3.noout, lastMail(site)]).toEqual([
    false,
    expect.stringContaining("Ceph's noout flag may not be set for hv3"),
  ]);
});

it.for(['before', 'after'])(
  'clears a noout that a run has set without recording it, if the daemon returns %s the cut',
  async (when) => {
    const site = await planCephOutage();
    const hv3 = site.world.named('hv3');
    const [row] = await site.rows();
    // This is what release 0.11.0 has done by then.
    const state = { osds: [], monitors: [], unflagged: ['hv3'], peers: ['hv1'] };
    await handbackIn(handbackDir(site.stateDir), row!.run).write(
      'role ceph of hv3',
      ['ceph osd unset-group noout hv3'],
      undoInstructionsFor('hv3', { kind: 'role', role: 'ceph', state }),
    );
    hv3.noout = true;

    await (when === 'before' ? site.passUntil(on(16, '05:05')) : site.stayDown(45 * MINUTE_MS));
    site.switchOff(['hv3']);
    await site.stayDown(13 * HOUR_MS);
    site.switchOn(['hv3']);
    await site.pass(45 * MINUTE_MS);

    expect([hv3.noout, site.disabled(), await site.rows()]).toEqual([false, [], []]);
  },
);

/** Operators who do what `status` and their mails say, and nothing else. */

import { DAY_MS, MINUTE_MS } from '../../../../src/common/time/duration.ts';
import { DISMISSED_FAILURES } from '../../../../src/core/engine/open-failures.ts';
import { HostPackageState } from '../../../../src/simulation/cloud/hosts/packages.ts';
import { cutPower, powerOn } from '../../../../src/simulation/cloud/power.ts';
import type { SimulatedHypervisor } from '../../../../src/simulation/cloud/state.ts';
import { addHypervisor } from '../site/new-machines.ts';
import type { DeliveredMail } from '../site/relay.ts';
import { OPERATORS } from '../site/settings.ts';
import type { Site } from '../site/site.ts';
import { readBreakers, type Status, textOf } from '../views.ts';
import { ADVICE, mentions } from '../wording.ts';
import { enableHost, runServerCommands, runServiceCommands } from './openstack-commands.ts';

/** The commands that remove an obstacle. Others only show something, or are offered as a way to give up. */
const CURE = /nightshift (?:\w+ )?(?:reset-breaker|resume|thaw|unpause|orphan return|address clear)\b[^\n]*/g;
const WORD = /'([^']*)'|"([^"]*)"|(\S+)/g;

/** What an operator does to a host when its item says so in words. */
const REPAIRS: readonly [RegExp, (site: Site, host: SimulatedHypervisor) => void][] = [
  [ADVICE.liftHold, (_, host) => Object.assign(host.packages ?? {}, { held: [], pinned: [] })],
  [ADVICE.finishInstallation, finishInstallation],
  [ADVICE.installDriver, ({ world }, { kernels }) => delete world.state.faults.kernels?.[kernels.at(-1)!]],
  [ADVICE.unreachable, repairAtConsole],
  [ADVICE.enableHost, enableHost],
  [ADVICE.rebootByHand, rebootByHand],
  [ADVICE.pauseMasakari, hideFromMasakari],
];

interface Habits {
  readonly buysHardware?: boolean;
  /** Offered two ways, they take only the first. Otherwise they take both, which must be harmless. */
  readonly takesOneWay?: boolean;
  /** They leave such an item for another day. */
  readonly canWait?: (item: string) => boolean;
}

export async function followStatus(
  site: Site,
  mails: readonly DeliveredMail[],
  { buysHardware = true, takesOneWay = false, canWait = () => false }: Habits = {},
): Promise<void> {
  const { sections, needs } = await site.readJson<Status>('/status');
  const items = sections.flatMap(({ key, items: all = [] }) => (key === 'needs' ? all : []));
  // JSON lists each stop by itself, even if it ends with the repair that its item asks for.
  const texts = (takesOneWay ? items : [...items, ...needs]).map(textOf).filter((text) => !canWait(text));
  const detailed = await Promise.all(texts.map((text) => withDetails(site, text)));
  const urgent = takesOneWay ? detailed.map((text) => text.replaceAll(ADVICE.otherWay, '')) : detailed;
  const mailed = mails.filter(({ to }) => to === OPERATORS).map(({ text }) => text);
  for (const text of urgent)
    for (const host of site.machines().filter(({ name }) => mentions(text, name)))
      for (const [advice, repair] of REPAIRS) if (advice.test(text)) repair(site, host);

  const administrator = site.world.state.users.find(({ role }) => role === 'admin')!;
  await runServerCommands(site, administrator, urgent.join('\n'));
  // A mail may be out of date, so it is no reason to shut a server down.
  await runServerCommands(site, administrator, mailed.join('\n').replaceAll('server stop', ''));
  runServiceCommands(site, urgent.join('\n'));
  await typeCures(site, urgent.join('\n'));
  for (const text of urgent) await endFailedMaintenance(site, text);
  for (const need of needs) await decide(site, need);
  for (const text of urgent.filter((item) => ADVICE.dismiss.test(item))) await dismiss(site, text);
  if (buysHardware && urgent.some((text) => ADVICE.addCapacity.test(text))) addCapacity(site);
  if (urgent.some((text) => ADVICE.addRule.test(text))) await addRule(site);
  const needsSnapshot = site.layout.choices?.usesSnapshots && urgent.some((text) => ADVICE.renew.test(text));
  if (needsSnapshot && site.archive.newest.at < site.world.now - 7 * DAY_MS) await site.publish({});
}

/** Adds the next steps that an item refers to, which `why` and `breaker` show. */
async function withDetails(site: Site, item: string): Promise<string> {
  const details = [item];
  const failedHost = ADVICE.otherChoices.exec(item)?.[1];
  if (failedHost !== undefined) {
    const { report } = await site.readJson<{ report: Pick<Status, 'sections'> }>(
      `/why/hypervisor/${failedHost}`,
    );
    details.push(textOf(report.sections.filter(({ key }) => key === 'obstacles')));
  } else if (item.includes('nightshift why')) {
    const { hypervisors } = await site.readJson<{ hypervisors: { name: string; obstacles: object[] }[] }>(
      '/hypervisors',
    );
    const named = hypervisors.filter(({ name }) => item.includes(`nightshift why ${name}`));
    details.push(...named.map(({ obstacles }) => textOf(obstacles)));
  }
  if (item.includes('nightshift breaker')) {
    const open = (await readBreakers(site)).filter(({ state }) => state === 'open');
    details.push(...open.map(({ name }) => `nightshift reset-breaker '${name}' --reason 'repaired'`));
  }
  return details.join('\n');
}

async function typeCures(site: Site, text: string): Promise<void> {
  const typed: { readonly verb: string; readonly subject: string }[] = [];
  for (const command of text.match(CURE) ?? []) {
    const words = splitCommand(command);
    const verb = words[1]!;
    const subject = words.slice(2).join(' ').split(' --')[0]!;
    // One item may name a run by its host, and another by its id.
    const isSame = (other: string) =>
      other === subject || other.includes(`~${subject}`) || subject.includes(`~${other}`);
    if (typed.some((one) => one.verb === verb && isSame(one.subject))) continue;
    typed.push({ verb, subject });
    site.history.cures.push({ at: site.world.now, command, fault: await tryCure(site, words.slice(1)) });
    site.note(`advised ${verb}`, words[2]);
  }
}

export function splitCommand(command: string): string[] {
  return [...command.matchAll(WORD)].map(([, single, double, bare]) => single ?? double ?? bare!);
}

/** Types a command, and returns what was wrong with it. */
async function tryCure(site: Site, words: readonly string[]): Promise<string | undefined> {
  const before = await site.read('/api/v1/status');
  if (!(await site.type(words))) return 'was refused';
  return (await site.read('/api/v1/status')) === before ? 'changed nothing' : undefined;
}

/** Operators let a maintenance last as long as they have planned, but ask for new checks if those at its end have failed. */
async function endFailedMaintenance(site: Site, item: string): Promise<void> {
  const host = ADVICE.endMaintenance.exec(item.split(ADVICE.failedChecks).slice(1).join())?.[1];
  if (host !== undefined && (await site.type(['undrain', host]))) site.note('advised undrain', host);
}

/** The operator looks at the cloud to find out whether a step has happened. */
async function decide(site: Site, need: Status['needs'][number]): Promise<void> {
  const step = ADVICE.decide.exec(textOf(need))?.[1];
  if (step === undefined) return;
  const [, verb, id = '', from] = /^(\w+) (vm-\d+) off (\S+)/.exec(step) ?? [];
  const server = site.world.server(id);
  const hasHappened = verb === 'stop' ? server?.vmState !== 'active' : server?.host !== from;
  if (await site.type(['decide', need.run!, '--step', step, '--happened', hasHappened ? 'yes' : 'no']))
    site.note('advised decision', step);
}

/** Does what the console's button does. The operator gives up a drain, or a check or a job for one night that is long past. */
async function dismiss({ daemon, note }: Site, item: string): Promise<void> {
  const run = /nightshift show ((?:drain-hypervisor|check-moved-servers|reboot-a-host)\S+)/.exec(item)?.[1];
  if (run === undefined) return;
  const row = { table: DISMISSED_FAILURES, key: run, value: run };
  await daemon!.engine.control.setRow(row, { by: 'operator', why: 'no longer needed' });
  note('advised dismissal', run);
}

function rebootByHand({ world, archive, note }: Site, host: SimulatedHypervisor): void {
  if (host.power !== 'on') return;
  const packages = new HostPackageState(world, host);
  packages.selectSnapshot(archive.newest.snapshot);
  packages.install(packages.pending().filter(({ isHeld }) => !isHeld));
  for (const { id, domain } of world.aboard(host.host).filter((server) => server.domain?.running)) {
    domain!.running = false;
    world.plan(MINUTE_MS, 'server started', id);
  }
  cutPower(world, host);
  powerOn(world, host);
  note('advised reboot by hand', host.name);
}

/** Masakari accepts no notification about a host in maintenance, and the operator ends that once the host is back. */
function hideFromMasakari({ world }: Site, { host }: SimulatedHypervisor): void {
  const { events } = world.state;
  const kept = events.filter(({ what, of }) => what !== 'masakari look' || of !== host);
  events.splice(0, Infinity, ...kept);
}

/** The console shows a host that has booted by itself into a kernel without its network driver. */
function repairAtConsole({ world, history, note }: Site, host: SimulatedHypervisor): void {
  const { kernels = {} } = world.state.faults;
  const kernel = host.kernels.at(-1)!;
  // The driver may have been provided since, for the sake of another host.
  const hasLackedDriver = history.all.some(
    ({ what, subject }) => what === 'kernel lacks a driver' && subject === kernel,
  );
  if (host.power !== 'off' || !hasLackedDriver) return;
  delete kernels[kernel];
  powerOn(world, host);
  note('advised repair', host.name);
}

function finishInstallation(_: Site, host: SimulatedHypervisor): void {
  host.truncatedInitramfs = undefined;
  Object.assign(host.packages ?? {}, { unfinished: undefined });
}

async function addRule(site: Site): Promise<void> {
  site.settings.patchWithin = '14d';
  await site.reload();
  site.note('advised rule');
}

/** A new hypervisor takes a few days to arrive. */
function addCapacity(site: Site): void {
  const { history, world } = site;
  if (history.during(['advised capacity'], world.now - 3 * DAY_MS, world.now).length === 0)
    site.note('advised capacity', addHypervisor(site).name);
}

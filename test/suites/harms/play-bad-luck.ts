/** Plays one cell of the table of bad luck, and compares it with an undisturbed round. */
import type { LoggedEvent } from '../../../src/simulation/cloud/log.ts';
import { Agenda } from '../promises/agenda.ts';
import { logged } from '../promises/checker/check.ts';
import { tellsOfHarm } from '../promises/checker/harm.ts';
import { CAMPAIGN, OPERATORS } from '../promises/site/settings.ts';
import type { Site } from '../promises/site/site.ts';
import { type Status, textOf } from '../promises/views.ts';
import { CLAIMS, isNightReport, mentions } from '../promises/wording.ts';
import { MISHAPS, type Mishap } from './bad-luck.ts';
import type { BadLuckCell, Outcome } from './cells.ts';
import { isPatched, listen, openSmallSite, passNight, publish, readStops, type Trace } from './small-site.ts';

/** Two hosts go in each night, so that one is still waiting when a guest of the third has fallen silent. */
const ORDINARY = { kind: 'intel', hosts: 5, guestsOnEach: 2, undisturbedNights: 3 } as const;
const WITH_GPUS = { kind: 'gpu', hosts: 4, guestsOnEach: 1, undisturbedNights: 4 } as const;
const FIRST_RING = 2;

export async function playBadLuck(cell: BadLuckCell, trace: Trace): Promise<Outcome> {
  const mishap: Mishap = MISHAPS[cell.mishap];
  const pool = mishap.comesWith === 'a restarted guest' ? WITH_GPUS : ORDINARY;
  await using site = await openSmallSite([pool], cell.network, trace);
  const agenda = new Agenda(site);
  site.settings.jobs[CAMPAIGN].schedule = '30 22 * * *';
  site.options.limit = FIRST_RING;
  await publish(site, cell.update);
  await site.reload();
  let unlucky: string | undefined;
  listen(site, (event) => {
    const name = findHost(event, mishap);
    if (unlucky !== undefined || name === undefined || stageOn(site, name) !== cell.stage) return;
    unlucky = name;
    const server = 'server' in event ? site.world.server(event.server) : undefined;
    mishap.happen({ site, agenda, host: site.world.named(name), server });
  });
  const findExcused = () => (mishap.keepsOldKernel ? unlucky : undefined);
  const listLeft = () => site.hosts().filter(({ name }) => name !== findExcused() && !isPatched(site, name));
  let nights = 0;
  for (; nights <= pool.undisturbedNights && listLeft().length > 0; nights += 1)
    await passNight(site, agenda);

  await site.show(['status']);
  const stops = (await readStops(site)).map(({ name }) => name);
  const faults = [
    ...(unlucky === undefined ? ['the event has not occurred'] : []),
    ...listLeft().map(({ name }) => `${name} stayed unpatched`),
    ...site.hosts().flatMap(({ name, disabled }) => (disabled ? `${name} stayed disabled` : [])),
    ...(stops.length > 0 ? ['it should have stopped nothing'] : []),
    ...(await listDemands(site, findExcused())),
    ...(mishap.isConfirmedByOvn && cell.network === 'OVN' ? [] : listAlarms(site, mishap)),
  ];
  return { cost: `${nights} nights instead of ${pool.undisturbedNights}`, stops, faults };
}

function findHost(event: LoggedEvent, { comesWith }: Mishap): string | undefined {
  if (event.what === 'moved') return comesWith === 'a moved guest' ? event.to : undefined;
  if (event.what === 'guest started') return comesWith === 'a restarted guest' ? event.hypervisor : undefined;
  return event.what === 'cordoned' && comesWith === 'the drain' ? event.hypervisor : undefined;
}

/** Undefined for a host whose turn has not come. */
function stageOn(site: Site, name: string): BadLuckCell['stage'] | undefined {
  const turn = logged(site, 'cordoned').findIndex(({ hypervisor }) => hypervisor === name);
  if (turn === -1) return undefined;
  return turn < FIRST_RING ? 'during the trial' : 'after the trial';
}

async function listDemands({ readJson }: Site, excusedHost: string | undefined): Promise<string[]> {
  const { needs } = await readJson<Status>('/status');
  return needs
    .map(textOf)
    .filter((need) => excusedHost === undefined || !mentions(need, excusedHost))
    .map((need) => `an item needs attention: ${need.replaceAll('\n', ' ').slice(0, 120)}`);
}

/** Operators get a line in the morning mail, and no alarm. */
function listAlarms({ relay }: Site, { concernsOwner }: Mishap): string[] {
  return relay.mails
    .filter((mail) => (mail.to === OPERATORS ? !isNightReport(mail) : !concernsOwner))
    .filter((mail) => CLAIMS.missingSign.test(mail.subject) || tellsOfHarm(mail))
    .map(({ to, subject }) => `${to} was alarmed: ${subject}`);
}

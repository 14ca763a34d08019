/** What `why` says about a server that was lost after Nightshift had moved it. */
import { expect, it } from 'vitest';
import { formatInstant } from '../../../../src/common/format.ts';
import { explainSubject } from '../../../../src/core/actions/explain.ts';
import { LOST_SERVERS } from '../../../../src/modules/hypervisors/tables/watched-servers.ts';
import { openHarmSite } from '../../../support/campaigns/harm-site.ts';

it.for([
  ['guest dies', 'This server went down on', 'stopped running'],
  ['guest stays paused', 'Nightshift noticed the failure of this server on', 'is stuck in a paused state'],
] as const)('says when and how a server was lost if its %s', async ([what, opening, symptomText]) => {
  const site = await openHarmSite({ faults: [{ what, seconds: 44 }] });
  await site.campaign();
  const lost = await site.control.rows(LOST_SERVERS);
  const { id, name, hypervisor, symptom, noticedAt } = [...lost.values()][0]!;
  const unharmed = site.events('moved').find(({ server }) => !lost.has(server))!;
  const now = new Date(noticedAt);
  const context = { config: { timezone: 'UTC', jobs: {} }, now };
  const explain = async (server: string) =>
    (await explainSubject(site.engine, server, context))?.present?.join(' ');

  const time = formatInstant(new Date(symptom.kind === 'stopped' ? symptom.at! : noticedAt), 'UTC');
  expect(await explain(id)).toContain(
    `${opening} ${time}. ${name} ${symptomText} after its migration to ${hypervisor}.`,
  );
  expect(await explain(unharmed.server)).not.toMatch(/went down|failure/);
});

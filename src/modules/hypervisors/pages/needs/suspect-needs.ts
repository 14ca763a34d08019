/** The items under "Needs attention" for servers whose signs of life are missing, one for each hypervisor. */

import { toIso } from '../../../../common/time/instant.ts';
import { BREAKERS } from '../../../../core/breakers/breakers.ts';
import type { OperatorNeed } from '../../../../core/console/needs.ts';
import { pathTo } from '../../../../core/console/parts/links.ts';
import type { Engine } from '../../../../core/engine/engine.ts';
import { describeSuspects, suspectItem } from '../../harm/signs/describe-signs.ts';
import { mayBeHarmed } from '../../harm/signs/suspects.ts';
import { WATCHED_SERVERS } from '../../tables/watched-servers.ts';

export async function suspectNeeds({ control }: Pick<Engine, 'control'>): Promise<OperatorNeed[]> {
  const breakers = await control.rows(BREAKERS);
  const suspects = [...(await control.rows(WATCHED_SERVERS)).values()].filter((server) =>
    mayBeHarmed(server, breakers),
  );
  return [...Map.groupBy(suspects, ({ hypervisor }) => hypervisor)].map(([hypervisor, alike]) => {
    const first = suspectItem(alike[0]!);
    const text = alike.length === 1 ? first.text : `${describeSuspects(alike)}. ${first.text}`;
    return {
      tone: 'failed',
      headline: describeSuspects(alike),
      lines: [text],
      otherwise: `Nightshift keeps looking, and does not drain ${hypervisor} meanwhile.`,
      since: toIso(Math.min(...alike.map(({ suspicion }) => suspicion.noticedAt))),
      command: first.actions[0]!.command,
      item: { ...first, subject: hypervisor, text },
      source: [hypervisor, pathTo('hypervisors', hypervisor)],
      forms: [],
    };
  });
}

/** The items under "Needs attention" for lost servers: those that went down after a migration or restart, and still are. */

import { formatList } from '../../../../common/format.ts';
import { toIso } from '../../../../common/time/instant.ts';
import { eachNeed, type OperatorNeed } from '../../../../core/console/needs.ts';
import { pathTo } from '../../../../core/console/parts/links.ts';
import type { Engine } from '../../../../core/engine/engine.ts';
import { joinSentences } from '../../../../core/reports/text.ts';
import { resetStateCommand } from '../../harm/lost-servers/describe-losses.ts';
import { isStillDown } from '../../harm/lost-servers/still-down.ts';
import { SERVERS_DOWN } from '../../names/reason.ts';
import type { FleetView } from '../../outlook/fleet/fleet-view.ts';
import { LOST_SERVERS, type LostServer } from '../../tables/watched-servers.ts';

const NAMES_SHOWN = 5;

/** Adds the lost servers to the failed hypervisors. A hypervisor that is waiting only for its servers shares their item. */
export async function withLostServerNeeds(
  engine: Pick<Engine, 'control'>,
  failures: readonly OperatorNeed[],
  { observed }: Pick<FleetView, 'observed'>,
): Promise<OperatorNeed[]> {
  const lost = (await lostServerNeeds(engine)).map((need) => {
    const [hypervisor] = need.source!;
    const failure = failures.find(({ source }) => source?.[0] === hypervisor);
    const isWaitingForServers = observed.get(hypervisor)?.reboot?.reason?.code === SERVERS_DOWN;
    return failure && isWaitingForServers ? withWaitingHost(need, failure) : need;
  });
  const shared = new Set(eachNeed(lost));
  return [...failures.filter((failure) => !shared.has(failure)), ...lost];
}

function withWaitingHost(lost: OperatorNeed, failure: OperatorNeed): OperatorNeed {
  const { text, actions = [], ...item } = lost.item!;
  return {
    ...failure,
    lines: [...lost.lines, ...failure.lines],
    item: {
      ...item,
      text: joinSentences([text, 'The hypervisor returns to service after the repair.']),
      actions: [...actions, { label: 'To see the cause', command: failure.command! }],
    },
    standsFor: [failure, lost],
  };
}

async function lostServerNeeds({ control }: Pick<Engine, 'control'>): Promise<OperatorNeed[]> {
  const down = [...(await control.rows(LOST_SERVERS)).values()].filter(isStillDown);
  const groups = Map.groupBy(down, ({ hypervisor, stillRuns }) => `${hypervisor} ${stillRuns === undefined}`);
  return [...groups.values()].map((lost) => {
    const { hypervisor, stillRuns } = lost[0]!;
    const state = stillRuns ? 'in ERROR' : 'down';
    const names = formatList(lost.map(({ name }) => name).toSorted(), NAMES_SHOWN);
    const [subject, verb, pronoun] = lost.length === 1 ? ['server', 'is', 'it'] : ['servers', 'are', 'them'];
    const text = stillRuns
      ? `The ${subject} ${names} kept running after a failed migration, but ${verb} in ERROR in Nova.`
      : `The lost ${subject} ${names} ${verb} still down. Nightshift does not start ${pronoun}.`;
    const commands = stillRuns ? lost.map(({ id }) => resetStateCommand(id)) : listCommands(lost);
    return {
      tone: 'failed',
      headline: `${names} ${verb} still ${state}`,
      lines: [text],
      otherwise: `${names} will stay ${state}.`,
      since: toIso(Math.min(...lost.map(({ noticedAt }) => noticedAt))),
      command: commands[0]!,
      item: {
        code: 'servers-still-down',
        subject: hypervisor,
        facts: { hypervisor, servers: lost.map(({ id }) => id) },
        text,
        actions: commands.map((command) => ({
          label: stillRuns ? 'After checking volumes and ports' : `To start ${pronoun}`,
          command,
        })),
      },
      source: [hypervisor, pathTo('hypervisors', hypervisor)],
      forms: [],
    };
  });
}

/** `openstack server start` takes several servers, but is refused for one in ERROR. */
function listCommands(lost: readonly LostServer[]): string[] {
  const stopped = lost.filter(({ symptom }) => symptom.kind !== 'error').map(({ id }) => id);
  const inError = lost.filter(({ symptom }) => symptom.kind === 'error');
  return [
    ...(stopped.length > 0 ? [`openstack server start ${stopped.join(' ')}`] : []),
    ...inError.map(({ id }) => `openstack server reboot --hard ${id}`),
  ];
}

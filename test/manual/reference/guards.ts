/** The table of who is exempt from which guard. */
import { formatList } from '../../../src/common/format.ts';
import type { Guard } from '../../../src/modules/hypervisors/obstacles/guards.ts';
import { ACTS, type Act, CALLERS, HOLDS } from '../../../src/modules/hypervisors/obstacles/may-do.ts';

const GUARD_NAMES: Record<Guard, string> = {
  outage: 'closed for an outage',
  lateOutage: 'due to be closed for one',
  shutdown: 'shut down for an outage',
  retirement: 'a retirement',
  claim: 'a claim',
  claimedTarget: 'a claim on the target',
  never: 'the policy `never`',
  stoppedUpdate: 'a stopped update',
  stop: 'the stop of everything',
  brokenMigration: 'the stop of live migration',
  window: 'the window',
  inService: 'back in service',
  uncheckedBoot: 'an unchecked boot',
};
const GUARDS = Object.keys(GUARD_NAMES) as Guard[];

function nameAct(act: Act): string {
  return act === 'siteCommand' ? "a site's command" : act;
}

export async function guardsReference(): Promise<string[]> {
  const held = (Object.keys(ACTS) as Act[]).map((act) => {
    const guards = GUARDS.filter((guard) => ACTS[act][guard] === HOLDS);
    return `- **${nameAct(act)}**: ${guards.map((guard) => GUARD_NAMES[guard]).join(', ')}`;
  });
  const rows = Object.values(CALLERS).flatMap(({ name, exemptions: ofCaller }) => {
    const exemptions = GUARDS.flatMap((guard) => {
      const cell = ofCaller[guard];
      if (cell === undefined) return [];
      const acts = cell.acts.filter((act) => ACTS[act][guard] === HOLDS);
      return acts.length === 0
        ? []
        : [{ what: `${GUARD_NAMES[guard]} (${acts.map(nameAct).join(', ')})`, because: cell.because }];
    });
    return [...Map.groupBy(exemptions, ({ because }) => because)].map(
      ([because, same]) =>
        `| ${name} | ${formatList(
          same.map(({ what }) => what),
          GUARDS.length,
        )} | ${because} |`,
    );
  });
  return [held.join('\n'), ['| Who | Is exempt from | Why |', '|---|---|---|', ...rows].join('\n')];
}

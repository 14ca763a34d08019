/** The item under "Needs attention" for an incident. JSON lists each of its troubles and stops by itself. */

import { toIso } from '../../../../common/time/instant.ts';
import { breakerNeed, type OperatorNeed } from '../../../../core/console/needs.ts';
import type { FormLink } from '../../../../core/console/parts/form-values.ts';
import { pathTo } from '../../../../core/console/parts/links.ts';
import type { ReportAction } from '../../../../core/reports/report.ts';
import {
  describeHostTrouble,
  describeIncident,
  incidentHeadline,
  incidentItem,
} from '../../harm/incidents/describe-incident.ts';
import {
  type HostTrouble,
  hasDisabledHost,
  type Incident,
  isInHand,
  listTroubledHosts,
} from '../../harm/incidents/incidents.ts';
import { claimHost, endsWithRepair, isClaimable, listRemedies } from '../../harm/incidents/ways-on.ts';
import { ROLL_SERVICES_JOB } from '../../names/jobs.ts';
import { explainPresentFailure } from '../../obstacles/describe-outcome.ts';
import type { FleetView } from '../../outlook/fleet/fleet-view.ts';

/** The buttons have the verbs of their commands. */
const BUTTONS: Readonly<Record<string, string>> = {
  resume: 'Resume',
  claim: 'Claim',
  'go-back': 'Go back',
  'reset-breaker': 'Reset',
};

export function incidentNeed(incident: Incident, view: FleetView): OperatorNeed {
  const { troubles, stops } = incident;
  const item = incidentItem(incident);
  const ways = (item.actions ?? []).map((action) => ({ ...action, form: formOf(action) }));
  const [first] = troubles;
  const lacksClaim =
    listTroubledHosts(troubles).length === 1 &&
    troubles.some(isClaimable) &&
    !ways.some(({ form }) => form?.form === 'claim');
  const open = troubles.filter(
    (trouble) => trouble.claim === undefined && (!trouble.isOver || hasDisabledHost(trouble)),
  );
  return {
    tone: open.some((trouble) => trouble.kind !== 'crashed' || trouble.crash.isDown) ? 'failed' : 'needs',
    headline: incidentHeadline(incident),
    lines: describeIncident(incident),
    otherwise: describeOutcomeOfWaiting(incident),
    since: toIso(Math.min(...troubles.map(({ at }) => at), ...stops.map(({ since }) => since))),
    run: first?.run,
    source: first && sourceOf(first.host, view),
    item,
    ways,
    forms: lacksClaim ? [{ form: 'claim', label: 'Claim', subject: { hypervisor: first!.host } }] : [],
    standsFor: [
      ...open.map((trouble) => troubleNeed(trouble, view)),
      ...stops.map((stop) => breakerNeed(stop.name, stop)),
    ],
    explains: {
      runs: [...troubles, ...stops].flatMap(({ run }) => run ?? []),
      breakers: stops.map(({ name }) => name),
    },
    isInHand: isInHand(incident),
  };
}

function describeOutcomeOfWaiting({ troubles: [first], stops }: Incident): string {
  if (first === undefined || stops.length > 0)
    return endsWithRepair(stops)
      ? 'The work stays stopped for as long as the fault lasts.'
      : 'The work stays stopped.';
  const outcomes = {
    failed: 'Nightshift patches the other hosts, and moves no server to a failed one.',
    crashed: `${first.host} may stay down, or crash again.`,
    silent: 'Nightshift will keep asking.',
    lost: 'Nightshift does not repair servers, or enable the host on which they went down.',
    suspect: `Nightshift keeps looking, and does not drain ${first.host} meanwhile.`,
  };
  return outcomes[first.kind];
}

function troubleNeed(trouble: HostTrouble, view: FleetView): OperatorNeed {
  const { host, at } = trouble;
  const alone = { troubles: [trouble], stops: [] };
  const remedies = [...listRemedies(alone), ...(trouble.kind === 'failed' ? claimHost([trouble]) : [])];
  const need = {
    tone: 'failed',
    headline: incidentHeadline(alone),
    lines: [describeHostTrouble(trouble)],
    otherwise: describeOutcomeOfWaiting(alone),
    since: toIso(at),
    command: remedies[0]?.command,
    source: sourceOf(host, view),
    forms: remedies.flatMap((action) => formOf(action) ?? []),
  } as const;
  if (trouble.kind !== 'failed') return need;
  const { record, repair } = trouble.failure;
  return {
    ...need,
    lines: [explainPresentFailure(record, repair)],
    run: record.run,
    command: `nightshift why ${host}`,
  };
}

function sourceOf(name: string, { observed, controllers }: FleetView): OperatorNeed['source'] {
  if (observed.size + controllers.length === 0) return undefined;
  return observed.has(name)
    ? [name, pathTo('hypervisors', name)]
    : [ROLL_SERVICES_JOB, pathTo('jobs', ROLL_SERVICES_JOB)];
}

function formOf({ path = '' }: ReportAction): FormLink | undefined {
  const [, form = '', query] = /^\/do\/(.+)\?(.*)/.exec(path) ?? [];
  const label = BUTTONS[form];
  return label === undefined
    ? undefined
    : { form, label, subject: Object.fromEntries(new URLSearchParams(query)) };
}

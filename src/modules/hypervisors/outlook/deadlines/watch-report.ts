/** The texts of the job watch-deadline: the subject of its daily mail, and its last report. */

import { formatCount, formatDuration, formatInstant } from '../../../../common/format.ts';
import { type EpochMs, toIso } from '../../../../common/time/instant.ts';
import type { ReportSection, StructuredReport } from '../../../../core/reports/report.ts';
import { createSheet } from '../../../../core/reports/sheet.ts';
import type { Forecast } from '../../tables/forecasts.ts';
import type { RebootNeed } from '../../tables/reboot-need.ts';
import { formatFinish } from '../forecast/forecast-summary.ts';

export interface DeadlineOutcome {
  /** The end of the last reboot. It is undefined while hypervisors are left. */
  readonly finish: EpochMs | undefined;
  readonly deadline: EpochMs;
  readonly zone: string;
}

/** The subject of the daily mail, which has room for the two weightiest facts. */
export function forecastSubject({ onTime, remaining, blocked, finishAt, deadline }: Forecast): string {
  const lateMs = finishAt === null || deadline === null ? 0 : finishAt - deadline;
  const parts = [
    onTime && 'on track',
    !onTime && lateMs > 0 && `${formatDuration(lateMs)} late`,
    blocked > 0 && `${formatCount(blocked, 'needs', 'need')} action`,
    `${formatCount(remaining, 'hypervisor')} left`,
  ];
  return parts.filter(Boolean).slice(0, 2).join(', ');
}

/** Lists each forecast beside what has happened. */
export function compareForecasts(
  forecasts: readonly Forecast[],
  { finish, deadline, zone }: DeadlineOutcome,
) {
  const met = finish !== undefined && finish <= deadline;
  const left = formatCount(forecasts.at(-1)?.remaining ?? 0, 'hypervisor');
  const outcome =
    finish === undefined
      ? `The campaign still has to reboot ${left}. This is the last daily report.`
      : `All hypervisors that needed a reboot were ${formatFinish(finish, { deadline, zone })}.`;
  const beforeDeadline = forecasts.filter(({ at }) => at < deadline);
  const rows = beforeDeadline.map((forecast) => forecastRow(forecast, finish));
  const correctCount = beforeDeadline.filter(({ onTime }) => onTime === met).length;
  const report: StructuredReport = {
    headline: `The deadline of ${formatInstant(deadline, zone)} was ${met ? 'met' : 'missed'}.`,
    sections: [
      { key: 'summary', text: outcome },
      {
        key: 'forecasts',
        title: `${correctCount} of ${formatCount(beforeDeadline.length, 'forecast')} predicted this outcome`,
        sheet: createSheet(
          { at: 'made on', forecast: 'forecast', finish: 'expected end', error: 'error' },
          rows,
        ),
      },
    ],
  };
  return { met, report };
}

function forecastRow(forecast: Forecast, actualFinish: EpochMs | undefined) {
  const { at, finishAt, onTime, blocked } = forecast;
  const prediction = [{ at: toIso(at) }, onTime ? 'on track' : 'will be missed'];
  if (finishAt === null || blocked > 0)
    return [...prediction, `${formatCount(blocked, 'hypervisor')} needed action`, null];
  return [...prediction, { at: toIso(finishAt) }, describeError(finishAt, actualFinish)];
}

/** Returns null if the forecast was exact, or if the campaign has not finished. */
function describeError(expected: EpochMs, actual: EpochMs | undefined): string | null {
  if (actual === undefined || actual === expected) return null;
  return `${formatDuration(Math.abs(expected - actual))} too ${expected < actual ? 'early' : 'late'}`;
}

/** The number of hypervisors, by the kernel that they are running. */
export function countKernels(needs: readonly RebootNeed[]): Record<string, number> {
  const byKernel = Map.groupBy(needs, (need) => (need.need === 'unclear' ? 'unknown' : need.running));
  return Object.fromEntries([...byKernel].map(([kernel, hypervisors]) => [kernel, hypervisors.length]));
}

/** Reboots do not prove that a fix is running. */
export function kernelSection(counts: Readonly<Record<string, number>>): ReportSection {
  return {
    key: 'kernels',
    title: 'Running kernels',
    text: 'A reboot does not show that a vulnerability is fixed. For that evidence, add it to `fixes` in the configuration.',
    sheet: createSheet({ kernel: 'kernel', hypervisors: 'hypervisors' }, Object.entries(counts)),
  };
}

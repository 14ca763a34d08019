/** The progress of a run as the parts of a bar. */
import type { RunBrief } from '../../engine/runs/runs.ts';
import { runViewOf } from '../console-module.ts';
import type { Visit } from '../visit.ts';
import type { BadgeCount } from './blocks.ts';

/** Empty if the run has reported no progress. */
export function progressParts({ modules, overview }: Visit, run: RunBrief): BadgeCount[] {
  if (run.progress === undefined) return [];
  const ofModule = run.acting ? runViewOf(modules, run.job).progress?.(run, overview) : undefined;
  const { done, total, unit } = run.progress;
  return (
    ofModule ?? [
      { tone: 'running', word: `of ${total} ${unit}`, count: done },
      { tone: 'next', word: 'remaining', count: total - done },
    ]
  );
}

/** Collects what the modules know about a subject of `nightshift why`, such as a hypervisor. */

import type { JobConfig } from '../config/schemas/jobs.ts';
import type { Engine } from '../engine/engine.ts';
import type { SubjectNote } from '../engine/runs/runs.ts';
import { contributions } from '../module-api/contributions.ts';
import { renderReport } from '../reports/render-text.ts';
import type { StructuredReport } from '../reports/report.ts';
import { describeVerdict } from '../reports/verdicts.ts';
import { presentReport } from './why-report.ts';

export type ExplainEngine = Pick<Engine, 'control' | 'runs' | 'audit'>;

export interface ExplainContext {
  readonly config: {
    readonly timezone: string;
    readonly http?: { readonly publicUrl?: string | undefined };
    readonly jobs: Readonly<Record<string, Pick<JobConfig, 'options'>>>;
  };
  readonly now: Date;
  /** Set if `config` has only these few keys, and no jobs: the whole file, which has not been validated. */
  readonly raw?: { readonly config: unknown };
  readonly warn?: (text: string) => void;
  /** Another module has recognized the subject. */
  readonly isAnswered?: boolean;
}

/** Resolves with undefined if the module knows nothing about the subject. */
export type Explain = (
  engine: ExplainEngine,
  words: string,
  context: ExplainContext,
) => Promise<SubjectNote | undefined>;

/** Subjects that a module can explain, each as a noun and a name. */
export type ListSubjects = (engine: ExplainEngine, rawConfig: unknown) => Promise<string[]>;

/** The subjects of notes, and those that the modules know. */
export async function listSubjects(engine: ExplainEngine, rawConfig: unknown): Promise<string[]> {
  const ofModules = await Promise.all(
    (await contributions('subjects')).map((list) => list(engine, rawConfig)),
  );
  return [...new Set([...(await engine.runs.subjects()), ...ofModules.flat()])];
}

/**
 * Asks every module about the subject, and returns undefined if none knows it. A module is asked before the modules
 * that it requires. The first answer counts, and later answers can add their present state and history to it.
 */
export const explainSubject: Explain = async (engine, words, context) => {
  let known: SubjectNote | undefined;
  for (const explain of (await contributions('explain')).toReversed()) {
    const answer = await explain(engine, words, { ...context, isAnswered: known !== undefined });
    known = known && answer ? mergeAnswers(known, answer, context.config.timezone) : (known ?? answer);
  }
  return known;
};

/** Puts the present state in `base` before that in `known`, if both are about the same kind of subject. */
export function mergeAnswers(known: SubjectNote, base: SubjectNote, zone: string): SubjectNote {
  const nounOf = ({ note }: SubjectNote) => note.subject.split(' ')[0];
  if (base.present === undefined || nounOf(known) !== nounOf(base)) return known;
  const [first, second] = [presentReport(base), presentReport(known)];
  const headline = `${first.headline} ${second.headline}`;
  return {
    ...withReport(known, { headline, sections: [...first.sections, ...second.sections] }, zone),
    history: [...(known.history ?? []), ...(base.history ?? [])],
  };
}

/** Describes the present state of the subject with a report. `why` then shows it in place of the note. */
export function withReport(
  known: SubjectNote,
  { headline, sections }: StructuredReport,
  zone: string,
): SubjectNote {
  const present = renderReport({ headline, sections }, { zone }).filter((line) => line !== '');
  return { ...known, report: { headline, sections }, present };
}

/** Adds the latest note of a run about the same subject. */
export function withRunNote(known: SubjectNote, runNote: SubjectNote | undefined): SubjectNote {
  if (runNote === undefined) return known;
  const line = describeVerdict(runNote.note);
  return { ...known, note: { ...known.note, lines: [...(known.note.lines ?? []), line] } };
}

export function noteOf({ run, at }: Pick<SubjectNote, 'run' | 'at'>, note: SubjectNote['note']): SubjectNote {
  return { run, at, note, queue: [] };
}

declare module '../module-api/define-module.ts' {
  interface Contributions {
    /** Answers `why` for the subjects of the module. */
    readonly explain: Explain;
    /** Lists the subjects of the module, for suggestions and for tab completion. */
    readonly subjects: ListSubjects;
  }
}

/** The person in a job test, who gives the test's answers and tells the truth about steps that a kill interrupted. */
import { matchesWildcard } from '../../common/text/wildcard.ts';
import { APPROVAL_PREFIX, type StepRecord } from '../../core/engine/execution/journal.ts';
import type { Json } from '../../core/engine/job.ts';
import type { CallScript } from '../../core/engine/redis/scripts.ts';
import type { RunControl } from '../../core/engine/runs/run-control.ts';
import type { RecordedEffect } from './recorder.ts';
import type { JobTest } from './test-file.ts';

export interface JournalledStep extends StepRecord {
  readonly run: string;
  readonly step: string;
}

const ACTOR = { by: 'test', why: 'simulated' };

export class SimulatedOperator {
  /** The end of each step, in order; a step that a person had repeated appears again. */
  readonly steps: JournalledStep[] = [];
  /** The patterns in `answers` that a question has matched. */
  readonly usedAnswers = new Set<string>();
  readonly #asked = new Set<string>();
  readonly #tasks: ((control: RunControl) => Promise<unknown>)[] = [];
  readonly #undecided: JournalledStep[] = [];
  readonly #answers: JobTest['answers'];
  readonly #effects: readonly RecordedEffect[];
  readonly #undisturbed: readonly JournalledStep[];

  /** `undisturbed`: the steps of the same test without kills. Without them, nothing is decided. */
  constructor(
    answers: JobTest['answers'],
    effects: readonly RecordedEffect[],
    undisturbed: readonly JournalledStep[] = [],
  ) {
    this.#answers = answers;
    this.#effects = effects;
    this.#undisturbed = undisturbed;
  }

  get isNeeded(): boolean {
    return this.#tasks.length > 0;
  }

  async act(control: RunControl): Promise<void> {
    for (const task of this.#tasks.splice(0)) await task(control);
  }

  /** For `EngineOptions.around`. */
  around(call: CallScript): CallScript {
    return async (script, args, blob) => {
      const result = await call(script, args, blob);
      const { run = '', key = '', record = '' } = args as { run?: string; key?: string; record?: string };
      if (script === 'begin-step' && key.startsWith(APPROVAL_PREFIX))
        this.#answer(run, key.slice(APPROVAL_PREFIX.length));
      if (script === 'finish-step') {
        const step = { ...(JSON.parse(record) as StepRecord), run, step: key };
        this.steps.push(step);
        if (step.state === 'unknown') this.#undecided.push(step);
      }
      if (script === 'park-run')
        for (const step of this.#undecided.splice(0)) {
          if (step.run === run) this.#decide(step);
          else this.#undecided.push(step);
        }
      return result;
    };
  }

  #answer(run: string, key: string): void {
    const [pattern = '', given] =
      Object.entries(this.#answers).find(([one]) => matchesWildcard(key, one)) ?? [];
    if (given === undefined || this.#asked.has(`${run} ${key}`)) return;
    this.#asked.add(`${run} ${key}`);
    this.usedAnswers.add(pattern);
    const answer = typeof given === 'string' ? { answer: given } : { answer: 'yes' as const, ...given };
    this.#tasks.push((control) => control.approve(run, { key, ...answer, ...ACTOR }));
  }

  #decide({ run, step }: JournalledStep): void {
    const isSame = (other: { run: string; step: string | undefined }): boolean =>
      other.run === run && other.step === step;
    const usual = this.#undisturbed.find(isSame);
    if (usual === undefined || usual.state === 'unknown') return;
    const outcome = usual.state === 'failed' ? 'failed' : 'yes';
    const happened = this.#effects.some(isSame) ? outcome : 'no';
    const value: { value?: Json } =
      happened === 'yes' && usual.value !== undefined ? { value: usual.value } : {};
    this.#tasks.push((control) => control.decide(run, { step, happened, ...value, ...ACTOR }));
  }
}

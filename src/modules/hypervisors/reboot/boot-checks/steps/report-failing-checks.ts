/** Shows which checks of a host are failing while they are repeated: in the log, and in a note of the run. */

import { asSentence } from '../../../../../common/text/sentence.ts';
import type { Context, StepScope } from '../../../../../core/context.ts';
import type { HostCheck } from '../../../machine/probes/check.ts';
import { summarizeFailedChecks } from '../post-reboot-checks.ts';

export class FailingChecks {
  readonly #ctx: Pick<Context<unknown>, 'note'>;
  readonly #scope: StepScope;
  readonly #name: string;
  readonly #subject: string;
  /** The names of the checks that were last reported. Undefined until one has failed. */
  #reported: string | undefined;

  constructor(ctx: Pick<Context<unknown>, 'note'>, scope: StepScope, name: string) {
    this.#ctx = ctx;
    this.#scope = scope;
    this.#name = name;
    this.#subject = `checks of ${name}`;
  }

  /** Writes only when other checks are failing than before. */
  report(failed: readonly HostCheck[]): void {
    const names = failed.map(({ name }) => name).join();
    if (failed.length === 0 || names === this.#reported) return;
    this.#reported = names;
    const { faults } = summarizeFailedChecks(failed, { wasRebooted: false });
    this.#scope.log.warn(
      `The checks of ${this.#name} are failing, and will be repeated. ${asSentence(faults)}`,
    );
    this.#note('waits', `for its checks to pass. ${asSentence(faults)}`);
  }

  /** The note must not outlast the wait, even if it is from before a restart of the daemon or a resume. */
  async end(hasPassed: boolean): Promise<void> {
    const hasNote =
      this.#reported !== undefined || (await this.#scope.noteAbout(this.#subject)) !== undefined;
    if (!hasNote) return;
    if (hasPassed) this.#note('done', 'they have passed');
    else this.#note('failed', 'they are no longer repeated');
  }

  #note(verdict: 'waits' | 'done' | 'failed', why: string): void {
    this.#ctx.note({ subject: this.#subject, verdict, why });
  }
}

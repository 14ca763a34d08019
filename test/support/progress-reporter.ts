/** A reporter for `npm test` that prints a line for each tenth of the files. Another one prints the failures and the total. */
import type { Reporter, TestModule } from 'vitest/node';

const LINES = 10;

export default class ProgressReporter implements Reporter {
  #total = 0;
  #done = 0;
  #failed = 0;

  onTestRunStart(files: readonly unknown[]): void {
    this.#total = files.length;
  }

  onTestModuleEnd(file: TestModule): void {
    const tenth = (): number => Math.floor((this.#done * LINES) / this.#total);
    const before = tenth();
    this.#done += 1;
    if (!file.ok()) this.#failed += 1;
    if (tenth() === before) return;
    const failures = this.#failed === 0 ? '' : `, and ${this.#failed} of them failed`;
    console.log(`${this.#done} of ${this.#total} files have run${failures}.`);
  }
}

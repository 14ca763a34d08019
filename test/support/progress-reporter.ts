/**
 * A reporter for `npm test` that prints a line for each tenth of the files, and names the slow files at the end. Another
 * one prints the failures and the total.
 */
import type { Reporter, TestModule } from 'vitest/node';

const LINES = 10;
const SLOW_CPU_SECONDS = 3;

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

  onTestRunEnd(files: readonly TestModule[]): void {
    const slow = files
      .map((file) => ({ path: file.relativeModuleId, seconds: file.meta().cpuSeconds ?? 0 }))
      .filter(({ seconds }) => seconds > SLOW_CPU_SECONDS)
      .toSorted((a, b) => b.seconds - a.seconds);
    if (slow.length === 0) return;
    console.log(
      `\nThese files took over ${SLOW_CPU_SECONDS} seconds of CPU time. Make them cheaper, or tag them as slow:`,
    );
    for (const { path, seconds } of slow) console.log(`${seconds.toFixed(1).padStart(6)}  ${path}`);
  }
}

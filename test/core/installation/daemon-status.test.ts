/** What commands advise when the settings of a running daemon have been edited. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import {
  formatOutdated,
  outdatedDaemons,
  writeStatus,
} from '../../../src/core/installation/daemon-status.ts';

it.each([
  ['is advised to reload', undefined, /changed\. To apply the changes, run: nightshift reload$/],
  ['that cannot reload gives its own advice', 'Restart the demo.', /changed\. Restart the demo\.$/],
])('a daemon with old settings %s', async (_, insteadOfReload, advice) => {
  const stateDir = mkdtempSync(join(tmpdir(), 'nightshift-status-'));
  onTestFinished(() => rmSync(stateDir, { recursive: true }));
  const file = join(stateDir, 'nightshift.yaml');
  writeStatus(stateDir, { settings: { roots: [file], versions: {} }, insteadOfReload });

  writeFileSync(file, 'dryRun: false\n');

  expect((await outdatedDaemons(stateDir)).map(formatOutdated)).toEqual([expect.stringMatching(advice)]);
});

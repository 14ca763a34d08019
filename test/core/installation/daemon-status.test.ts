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

it('a daemon with old settings is advised to reload', async () => {
  const stateDir = mkdtempSync(join(tmpdir(), 'nightshift-status-'));
  onTestFinished(() => rmSync(stateDir, { recursive: true }));
  const file = join(stateDir, 'nightshift.yaml');
  writeStatus(stateDir, { settings: { roots: [file], versions: {} } });

  writeFileSync(file, 'dryRun: false\n');

  expect((await outdatedDaemons(stateDir)).map(formatOutdated)).toEqual([
    expect.stringMatching(/changed\. To apply the changes, run: nightshift reload$/),
  ]);
});

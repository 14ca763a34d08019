/** The prerequisites script tells a user who is not root how to install the missing programs. */
import { expect, it, onTestFinished, vi } from 'vitest';
import { installPrograms } from '../src/setup/install-prerequisites.js';

it('if the user is not root, explains how to install the missing programs', async () => {
  vi.stubGlobal('process', Object.create(process, { getuid: { value: () => 1000 } }));
  onTestFinished(() => void vi.unstubAllGlobals());
  const run = vi.fn();
  const absent = ['one', 'two'].map((name) => ({ any: [`no-such-program-${name}`], debian: name }));

  const providing = installPrograms([...absent, { any: ['sh'], debian: 'dash' }], { name: 'The demo', run });

  await expect(providing).rejects.toThrow(
    'The demo needs one, two. On Debian and Ubuntu: sudo apt-get install one two',
  );
  expect(run).not.toHaveBeenCalled();
});

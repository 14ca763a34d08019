/** The prerequisites script installs only what is needed, and tells a user who is not root how to install programs. */
import { expect, it, onTestFinished, vi } from 'vitest';
import { chooseInstallation, installPrograms } from '../src/setup/install-prerequisites.js';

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

it.each([
  ['the demo in a new clone', { isCurrent: false, hasTools: false, needsTools: false }, '--omit=dev'],
  ['the demo again', { isCurrent: true, hasTools: false, needsTools: false }, undefined],
  ['the tests after the demo', { isCurrent: true, hasTools: false, needsTools: true }, '--include=dev'],
  ['the demo after the tests', { isCurrent: true, hasTools: true, needsTools: false }, undefined],
  [
    "the demo after a developer's update",
    { isCurrent: false, hasTools: true, needsTools: false },
    '--include=dev',
  ],
])('chooses the npm packages for %s', (_, state, flag) => {
  expect(chooseInstallation(state)?.match(/--\w+=dev/)?.[0]).toBe(flag);
});

/** Backend.AI releases from the package index: their names, packages and required Python versions. */
import { expect, it } from 'vitest';
import {
  otherPythonFor,
  readInstalled,
  readPublished,
  releaseName,
} from '../../../src/modules/backend-ai/releases.ts';

it.each([
  ['24.3.5', '24.03.5'],
  ['24.03.5', '24.03.5'],
  ['24.12.0', '24.12.0'],
  ['25.1.1', '25.1.1'],
  ['25.19.2', '25.19.2'],
])("converts pip's version %s to the release name %s", (said, name) => {
  expect(releaseName(said)).toBe(name);
});

it('reads the releases in the package index and names them like their Git tags', () => {
  const said = `backend.ai-manager (25.1.1)
Available versions: 25.1.1, 25.1.0, 24.3.10, 24.3.9, 24.3.2
  INSTALLED: 24.3.9
  LATEST:    25.1.1`;

  const published = readPublished(said);

  expect(published).toEqual(['25.1.1', '25.1.0', '24.03.10', '24.03.9', '24.03.2']);
  expect(readPublished('ERROR: No matching distribution found for backend.ai-manager')).toEqual([]);
});

it('lists the installed packages that share the version of the main package', () => {
  const said = `Name: backend.ai-agent
Version: 24.3.9
Requires: aiodocker, backend.ai-common
backend.ai-accelerator-cuda-open==24.3.9
backend.ai-accelerator-of-others==1.2.0
pip==23.2.1`;

  expect(readInstalled(said, 'backend.ai-agent')).toEqual({
    release: '24.03.9',
    packages: ['backend.ai-agent', 'backend.ai-accelerator-cuda-open'],
  });
  expect(readInstalled('', 'backend.ai-agent')).toEqual({ release: null, packages: ['backend.ai-agent'] });
});

it.each([
  [
    'the requirement comes from the index',
    `ERROR: Ignored the following versions that require a different python version: 24.9.0 Requires-Python ==3.12.4; 25.1.0 Requires-Python ==3.12.8
ERROR: Could not find a version that satisfies the requirement backend.ai-agent==25.01.0 (from versions: 24.3.10)
ERROR: No matching distribution found for backend.ai-agent==25.01.0`,
    '==3.12.8',
  ],
  [
    'the requirement comes from the package',
    "ERROR: Package 'backend-ai-agent' requires a different Python: 3.11.7 not in '==3.12.8'",
    '==3.12.8',
  ],
  [
    'only other releases need a different version',
    `ERROR: Ignored the following versions that require a different python version: 24.9.0 Requires-Python ==3.12.4
ERROR: No matching distribution found for backend.ai-agent==25.1.0`,
    undefined,
  ],
])("reads the required Python version from pip's error when %s", (_, said, python) => {
  expect(otherPythonFor('25.1.0', said)).toBe(python);
});

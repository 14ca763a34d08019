/** Which tests `npm run test:changed` chooses. */
import { globSync } from 'node:fs';
import { expect, it } from 'vitest';
import { ROOT } from '../source-fingerprint.js';
import { chooseTests, type Project } from './choose-tests.ts';
import { asSourcePath, RULES } from './reached-by.ts';

const PROJECT: Project = {
  texts: new Map(
    Object.entries({
      'src/common/user.ts': "import { a } from './used.ts';",
      'test/common/direct.test.ts': "import { a } from '../../src/common/used.ts';",
      'test/common/indirect.test.ts': "import {\n  b,\n} from '../../src/common/user.ts';",
      'test/common/types.test.ts': "import type {\n  A,\n} from '../../src/common/used.ts';",
      'test/common/later.test.ts': "await import('../../src/common/used.ts');",
      'test/common/sample.test.ts': "new URL('../samples/list.csv', import.meta.url);",
      'test/suites/fuzz/parsers.ts': "import { parse } from '../../../src/common/parser.ts';",
    }),
  ),
  kinds: new Map([
    ['test/common/direct.test.ts', 'quick'],
    ['test/common/indirect.test.ts', 'quick'],
    ['test/common/types.test.ts', 'quick'],
    ['test/common/later.test.ts', 'quick'],
    ['test/common/sample.test.ts', 'quick'],
    ['test/common/script.test.ts', 'quick'],
    ['test/modules/edpm/job.system.test.ts', 'system'],
    ['test/modules/edpm/job-crash.test.ts', 'crash'],
    ['test/stored/updates.system.test.ts', 'system'],
  ]),
  mutants: [
    { allows: 'harm', file: 'src/script.lua', from: 'a', to: 'b', tests: ['test/common/script.test.ts'] },
  ],
};

const STEPS = [
  'system test/modules/edpm/job.system.test.ts test/stored/updates.system.test.ts',
  'crash test/modules/edpm/job-crash.test.ts',
];

it.each([
  ['src/common/used.ts', ['test test/common/direct.test.ts test/common/indirect.test.ts']],
  ['test/common/types.test.ts', ['test test/common/types.test.ts']],
  ['test/samples/list.csv', ['test test/common/sample.test.ts']],
  ['src/script.lua', ['test test/common/script.test.ts', 'mutations --quick src/script.lua']],
  ['test/common/script.test.ts', ['test test/common/script.test.ts', 'mutations --quick src/script.lua']],
  ['src/common/parser.ts', ['fuzz']],
  ['src/modules/edpm/rules.ts', ['system test/modules/edpm/job.system.test.ts']],
  ['src/modules/edpm/steps/update.ts', STEPS],
  ['jobs/update-edpm.ts', STEPS],
  ['src/modules/hypervisors/planner/rings/stage.ts', ['promises', 'harms']],
  ['LICENSE', []],
])('chooses the tests that a change to %s reaches', (path, commands) => {
  expect(chooseTests([path], PROJECT).map(({ command }) => command.join(' '))).toEqual(commands);
});

it('has no rule that matches no file of the project', () => {
  const paths = globSync('{src,jobs,config}/**', { cwd: ROOT }).map(asSourcePath);

  expect(RULES.filter(({ changed }) => !paths.some((path) => changed.test(path)))).toEqual([]);
});

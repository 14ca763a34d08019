/** Which Backend.AI upgrades need another Python version or the watcher's token. */
import { expect, it } from 'vitest';
import { changedPython, mayNeedWatcherToken } from '../../../src/modules/backend-ai/forecast.ts';

it.each([
  ['>=3.12,<3.13', '>=3.13,<3.14', '>=3.13,<3.14'],
  ['>=3.12,<3.13', '<3.13,>=3.12', null],
  ['==3.12.*', '>=3.12,<3.13', null],
  ['>=3.12,<3.13', undefined, null],
])(
  'when the Python requirement changes from %s to %s, reports the new requirement as %s',
  (before, after, needed) => {
    expect(changedPython(before, after)).toBe(needed);
  },
);

it('identifies the Backend.AI releases whose agent watcher service may need an access token', () => {
  const releases = ['24.09.14', '26.4.9', '26.4.10', '26.4.11', '26.8.1', '26.9.0', '26.10.0'];

  expect(releases.filter(mayNeedWatcherToken)).toEqual(['26.4.11', '26.9.0', '26.10.0']);
});

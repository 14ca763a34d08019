/** Resolution of relative paths: a daemon's state directory is the same from every working directory. */
import { describe, expect, it } from 'vitest';
import {
  type Bases,
  basesOf,
  choosePath,
  chooseState,
  type StateFound,
} from '../../../src/core/config/places.ts';

describe('the base directories of relative paths', () => {
  it.each([
    ['there is no configuration file', undefined, '/home/kim', { own: '/home/kim', earlier: [] }],
    [
      'the file is in a checkout',
      '/srv/ns/config/a.yaml',
      '/srv/ns',
      { own: '/srv/ns/config', earlier: ['/srv/ns'] },
    ],
    [
      'the command is run from another directory',
      '/srv/ns/config/a.yaml',
      '/root',
      { own: '/srv/ns/config', earlier: ['/srv/ns', '/root'] },
    ],
    [
      'the file belongs to the systemd service',
      '/etc/nightshift/nightshift.yaml',
      '/root',
      { own: '/etc/nightshift', earlier: ['/var/lib/nightshift', '/root'] },
    ],
    ['the command is run in that folder', '/srv/a.yaml', '/srv', { own: '/srv', earlier: [] }],
  ])(
    'when %s, a relative path is looked up in the configuration folder first and in the legacy locations second',
    (_, file, cwd, bases) => {
      expect(basesOf(file, cwd)).toEqual(bases);
    },
  );
});

const BASES: Bases = { own: '/etc/ns', earlier: ['/srv/ns', '/root'] };

describe('resolving a configured path', () => {
  it.each([
    ['is absolute', '/a/key', [], '/a/key', false],
    ['does not exist yet', 'key', [], '/etc/ns/key', false],
    ['is next to the configuration', 'key', ['/etc/ns/key'], '/etc/ns/key', false],
    [
      'exists in both the old and the new location',
      'key',
      ['/srv/ns/key', '/etc/ns/key'],
      '/etc/ns/key',
      false,
    ],
    ['exists only in the location of earlier versions', 'key', ['/root/key'], '/root/key', true],
  ])('resolves the path of a file that %s', (_, given, there, path, isEarlier) => {
    expect(choosePath(given, BASES, (one) => there.includes(one))).toEqual({ path, isEarlier });
  });
});

describe('the state directory', () => {
  const OWN = '/etc/ns/var';
  const OLD = '/srv/ns/var';
  const HERE = '/root/var';
  const table: [string, Record<string, StateFound>, object][] = [
    ['nothing anywhere', {}, { path: OWN, isEarlier: false }],
    ['state by the rule', { [OWN]: 'state' }, { path: OWN, isEarlier: false }],
    ['state of an earlier version', { [OLD]: 'state' }, { path: OLD, isEarlier: true }],
    ['a stray state where it is typed', { [OWN]: 'ours', [HERE]: 'state' }, { path: OWN, isEarlier: false }],
    ['another installation’s where it is typed', { [HERE]: 'foreign' }, { path: OWN, isEarlier: false }],
    [
      'the usual place before the present one',
      { [OLD]: 'state', [HERE]: 'state' },
      { path: OLD, isEarlier: true },
    ],
    [
      'a daemon’s before one that only commands used',
      { [OWN]: 'state', [HERE]: 'ours' },
      { path: HERE, isEarlier: true },
    ],
    [
      'two, and nothing to tell them apart',
      { [OWN]: 'state', [OLD]: 'state' },
      { path: OWN, isEarlier: false, conflicting: OLD },
    ],
  ];

  it.each(table)('chooses the right state directory when it finds %s', (_, found, chosen) => {
    expect(chooseState('var', BASES, (path) => found[path] ?? 'nothing')).toEqual(chosen);
  });

  it('uses an absolute stateDir even if there is data elsewhere', () => {
    expect(chooseState('/state', BASES, () => 'ours')).toEqual({ path: '/state', isEarlier: false });
  });

  it('finds the same state directory from every working directory', () => {
    const look = (path: string): StateFound => (path === OWN ? 'ours' : 'state');

    const places = ['/srv/ns', '/root', '/tmp', '/etc/ns'].map(
      (cwd) => chooseState('var', basesOf('/etc/ns/a.yaml', cwd), look).path,
    );

    expect(new Set(places)).toEqual(new Set([OWN]));
  });
});

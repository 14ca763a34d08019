/** A Backend.AI cluster's components, installed release and compute sessions, each counted once. */
import { expect, it } from 'vitest';
import {
  environmentsOf,
  formatSessions,
  type InstalledPart,
  listInstalledComponents,
  readSessions,
  releaseOf,
} from '../../../src/modules/backend-ai/backend-ai.ts';

const PARTS = listInstalledComponents(
  { agent: ['a1'], 'agent-watcher': ['a1'], manager: ['m1', 'm2'] },
  '/home/bai/{{ package }}/.venv',
);

/** In the order of `PARTS`: a release such as `24.03.9`, followed by `!` if it is not running; `-` if none is installed. */
function seen(text: string): readonly InstalledPart[] {
  return text.split(' ').map((word, i) => ({
    ...PARTS[i]!,
    release: word.startsWith('-') ? null : word.replace('!', ''),
    packages: [`backend.ai-${PARTS[i]!.component === 'manager' ? 'manager' : 'agent'}`],
    runs: !word.endsWith('!'),
  }));
}

it('lists Backend.AI managers first, and puts an agent and its watcher in the same Python environment', () => {
  expect(PARTS.map(({ component, host, environment }) => `${component} ${host} ${environment}`)).toEqual([
    'manager m1 /home/bai/manager/.venv',
    'manager m2 /home/bai/manager/.venv',
    'agent-watcher a1 /home/bai/agent/.venv',
    'agent a1 /home/bai/agent/.venv',
  ]);
  expect(
    environmentsOf(seen('24.03.9 24.03.9 24.03.9 24.03.9')).map(({ host, packages }) => [host, ...packages]),
  ).toEqual([
    ['m1', 'backend.ai-manager'],
    ['m2', 'backend.ai-manager'],
    ['a1', 'backend.ai-agent'],
  ]);
});

it.each([
  ['24.03.9 24.03.9 24.03.9 24.03.9', { release: '24.03.9' }],
  [
    '24.03.9 24.03.9! 24.03.9 24.03.9!',
    { refused: 'these components are not running: manager on m2 and agent on a1' },
  ],
  [
    '24.03.9 24.03.9 24.03.10 24.03.10!',
    {
      refused:
        'the components have different releases installed: manager on m1 and manager on m2 (24.03.9) and agent-watcher on a1 and agent on a1 (24.03.10)',
    },
  ],
  [
    '- - - -',
    {
      refused:
        'the components have different releases installed: manager on m1, manager on m2, agent-watcher on a1 and agent on a1 (not installed)',
    },
  ],
])(
  'reports a Backend.AI release as installed only if all components are running it (component versions: %s)',
  (parts, release) => {
    expect(releaseOf(seen(parts))).toEqual(release);
  },
);

it('counts a compute session once, even if it has several containers on several hosts', () => {
  const sessions = [...readSessions('a1', '4f1c s1\n77aa s1\n9b0d s2'), ...readSessions('a2', '01ee s1')];

  expect(formatSessions(sessions)).toBe('2 compute sessions on a1 and a2');
});

it('counts a container without a session label as a separate session', () => {
  expect(readSessions('a1', '4f1c \n77aa')).toEqual([
    { id: '4f1c', host: 'a1' },
    { id: '77aa', host: 'a1' },
  ]);
  expect(readSessions('a1', '')).toEqual([]);
});

/** Which proxy each Backend.AI release runs, and when the successors of wsproxy need hosts. */
import { expect, it } from 'vitest';
import { componentsAt, whyNoSuccessor } from '../../../src/modules/backend-ai/replacements.ts';

const OLD = { manager: ['m1'], wsproxy: ['p1'] };
const NEW = { manager: ['m1'], 'app-proxy-coordinator': ['p1'], 'app-proxy-worker': ['p2'] };
const BOTH = { ...OLD, ...NEW };

it.each([
  ['25.6.17', BOTH, OLD],
  ['25.12.1', BOTH, OLD],
  ['25.13.0', BOTH, NEW],
  ['26.1.0', BOTH, NEW],
  ['25.12.1', NEW, NEW],
])(
  'selects the proxy component (wsproxy or the app proxy) that Backend.AI release %s uses',
  (release, configured, running) => {
    expect(componentsAt(configured, release)).toEqual(running);
  },
);

it('lists the app proxy components that need a host before a later upgrade', () => {
  const hops = [
    { from: '25.12.0', to: '25.12.1', major: false },
    { from: '25.12.1', to: '25.13.4', major: true },
  ];

  expect(whyNoSuccessor(OLD, hops)).toMatch(
    /^25\.13\.4 replaces wsproxy with app-proxy-coordinator and app-proxy-worker\..*release=25\.12\.1$/,
  );
  expect(whyNoSuccessor(OLD, hops.slice(0, 1))).toBeUndefined();
  expect(whyNoSuccessor(BOTH, hops)).toBeUndefined();
});

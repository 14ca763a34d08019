/** A server's action log shows who, if anybody, has acted on it since Nightshift stopped it. */
import { expect, it } from 'vitest';
import {
  actionSinceStop,
  findStartTime,
} from '../../../../../src/modules/hypervisors/drain/stop-and-start/acted-since-stop.ts';
import type { ServerAction } from '../../../../../src/modules/openstack/fleet/cloud.ts';

const create = { id: 'r1', action: 'create', ours: false };
const our = (action: string, id = action): ServerAction => ({ id, action, ours: true });
const their = (action: string, id = action): ServerAction => ({ id, action, ours: false });

it.each<[string, ServerAction[], string | null, object]>([
  ['nothing has happened since the stop request', [create], 'r1', { kind: 'no-action' }],
  ['the server has no recorded actions', [], null, { kind: 'no-action' }],
  ['Nightshift stopped it', [our('stop'), create], 'r1', { kind: 'own-actions', isStartedAgain: false }],
  [
    'Nightshift stopped and started it',
    [our('start'), our('stop'), create],
    'r1',
    { kind: 'own-actions', isStartedAgain: true },
  ],
  ['its owner stopped it', [their('stop'), create], 'r1', { kind: 'foreign-action', action: 'stop' }],
  [
    'its owner started it after Nightshift stopped it',
    [their('start'), our('stop'), create],
    'r1',
    { kind: 'foreign-action', action: 'start' },
  ],
  [
    'its owner stopped it again after Nightshift started it',
    [their('stop', 's2'), our('start'), our('stop'), create],
    'r1',
    { kind: 'foreign-action', action: 'stop' },
  ],
  [
    "Nightshift's OpenStack user performed another action",
    [our('rebuild'), our('stop'), create],
    'r1',
    { kind: 'foreign-action', action: 'rebuild' },
  ],
  [
    'the last known action is no longer listed',
    [our('stop'), create],
    'r0',
    { kind: 'foreign-action', action: 'create' },
  ],
])('determines who last acted on a stopped server when %s', (_, actions, before, acted) => {
  expect(actionSinceStop(actions, before)).toEqual(acted);
});

it.each([
  ['our last try', ['our stop', 'our start', 'our start'], 2],
  ["the owner's first start", ['our stop', 'her start', 'her stop', 'her start'], 1],
  ["the owner's hard reboot after our failed start", ['our stop', 'our start', 'her reboot'], 2],
  ['no start from before the stop', ['our stop'], undefined],
])('ends a downtime with %s', (_, oldestFirst, at) => {
  const actions = ['her start', ...oldestFirst].map((words, i) => ({
    id: `req-${i}`,
    action: words.slice(4),
    ours: words.startsWith('our'),
    at: new Date(i - 1).toISOString(),
  }));

  expect(findStartTime(actions.toReversed(), 'req-0')).toBe(at);
});

/** The rules that decide what a permission allows, case by case. */
import { expect, it } from 'vitest';
import { z } from 'zod';
import { type Permission, permissionSchema } from '../../../src/core/config/access.ts';
import { isReadOnly } from '../../../src/core/http/auth.ts';
import { narrows } from '../../../src/core/http/option-permissions.ts';
import { hideOtherRuns } from '../../../src/core/http/own-jobs.ts';
import {
  mayOperate,
  mayRead,
  mustStayInScope,
  permissionToStart,
} from '../../../src/core/http/permissions.ts';
import { standInsFor } from '../../../src/core/installation/broken-jobs.ts';

const ONE_JOB = { operate: ['backup'] };
const SCOPED = { operate: ['*', 'backup'], withinScope: true };

it.each<[Permission, string | undefined, boolean]>([
  ['read', 'backup', false],
  ['read', undefined, false],
  ['operate', undefined, true],
  [ONE_JOB, 'backup', true],
  [ONE_JOB, 'back', false],
  [ONE_JOB, 'backup-all', false],
  [ONE_JOB, undefined, false],
  [{ operate: ['*'] }, undefined, true],
])('the permission %j may operate the job %s: %s', (may, job, isAllowed) => {
  expect(mayOperate(may, job)).toBe(isAllowed);
});

it.each<[Permission, string | undefined, boolean]>([
  ['read', undefined, true],
  [{ operate: ['*', 'backup'] }, undefined, true],
  [{ ...ONE_JOB, readsEverything: true }, 'other', true],
  [ONE_JOB, 'backup', true],
  [ONE_JOB, 'other', false],
  [ONE_JOB, undefined, false],
  [{ operate: [] }, 'other', false],
])('the permission %j may read the job %s: %s', (may, job, isAllowed) => {
  expect(mayRead(may, job)).toBe(isAllowed);
});

it.each<[Permission, boolean, Permission | undefined]>([
  ['operate', false, 'operate'],
  ['operate', true, undefined],
  [{ operate: ['*'] }, true, undefined],
  [{ operate: ['*', 'other'] }, true, undefined],
  [{ operate: ['*', 'backup'] }, true, 'operate'],
  [SCOPED, true, SCOPED],
  [ONE_JOB, false, ONE_JOB],
  [ONE_JOB, true, ONE_JOB],
])('the permission %j starts a job (restricted: %s) as %j', (may, isRestricted, applied) => {
  expect(permissionToStart(may, 'backup', isRestricted)).toEqual(applied);
});

it.each([
  [undefined, true],
  [false, false],
  [true, true],
  [['backup'], true],
  [['other'], false],
])('with withinScope set to %j, requests must stay in the scope of the job: %s', (withinScope, must) => {
  expect(mustStayInScope({ ...ONE_JOB, withinScope }, 'backup')).toBe(must);
});

it.each([
  [['hv1'], ['hv1', 'hv2'], true],
  [['hv1', 'hv3'], ['hv1', 'hv2'], false],
  [['hv3', 'hv1'], ['hv1', 'hv2'], false],
  [[], ['hv1'], false],
  ['hv1', ['hv1'], false],
  [['hv1'], 'hv1', false],
  [4, 5, true],
  [6, 5, false],
  ['4', 5, false],
])('for a built-in job, the value %j stays within %j: %s', (value, bound, isWithin) => {
  expect(narrows(value, bound, true)).toBe(isWithin);
});

it('counts every method that may change something as a change', () => {
  expect(['GET', 'HEAD', 'POST', 'PUT', 'PATCH', 'DELETE'].filter(isReadOnly)).toEqual(['GET', 'HEAD']);
});

it.each([
  [['storage-*'], ['storage-check']],
  [
    ['*-check', 'storage-shell'],
    ['storage-check', 'web-check', 'storage-shell'],
  ],
  [['*', 'storage-s*'], ['*']],
  [['backup-*'], undefined],
])(
  'the entries %j grant %j, because a pattern skips a job that is or may be restricted',
  (operate, granted) => {
    const options = z.object({});
    const jobs = {
      'storage-check': { options },
      'storage-shell': { options, restricted: true },
      'storage-broken': standInsFor([{ name: 'storage-broken', faults: [] }])[0]!.job,
      'web-check': { options },
    };

    expect(permissionSchema(jobs).safeParse({ operate }).data).toEqual(granted && { operate: granted });
  },
);

it.each([
  ['held by b~20270105T220000Z-1a2b (it runs b (twice))', 'held by another run'],
  ['held by a~20270105T220000Z~hv1 (it runs a)', 'held by a~20270105T220000Z~hv1 (it runs a)'],
  ['a~20270105T220000Z (after b~20270105T220000Z~a)', 'a~20270105T220000Z (after another run)'],
])('shows "%s" to the job a as "%s"', (text, shown) => {
  const run = { notes: [{ why: text }], options: { text } };

  expect(hideOtherRuns({ operate: ['a'] }, run)).toEqual({ notes: [{ why: shown }], options: { text } });
});

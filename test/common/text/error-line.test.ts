/** Lines that report an error are told from those that only have the word in them. */
import { expect, it } from 'vitest';
import { lastErrorLine, looksLikeError } from '../../../src/common/text/error-line.ts';

it.each([
  'ERROR: disk full',
  'E: Unable to locate package ngnix',
  'dpkg: error processing package nova-compute (--configure):',
  "mkdir: cannot create directory '/srv/a': Permission denied",
  'sh: 1: systemctll: not found',
  'cat: /etc/motdd: No such file or directory',
  'Job for nginx.service failed because the control process exited with error code.',
  'nginx: [emerg] unknown directive "serer"',
  'fatal: [web1]: FAILED! => {"changed": false}',
  'Traceback (most recent call last):',
  "KeyError: 'name'",
  'npm ERR! code 1',
  'time=12:00:01 level=error msg="no leader"',
  '12 passed, 10 failed, 0 errors',
  'The upgrade has failed.',
])('takes this for an error: %s', (line) => {
  expect(looksLikeError(line)).toBe(true);
});

it.each([
  '',
  'rolling back file 300',
  'Setting up libgpg-error0:amd64 (1.46-1) ...',
  'removed /var/log/nginx/error.log',
  'error_log syslog;',
  'running rsync --ignore-errors',
  'web1 : ok=2 changed=1 unreachable=0 failed=0',
  '12 passed, 0 failed, no errors',
  'Errors: 0, Failures: 0',
  'W: Failed to fetch the translations',
  '2026-11-24 22:00:01 WARNING: cannot read the cache',
  `${'x'.repeat(600)} error`,
])('takes this for ordinary output: %s', (line) => {
  expect(looksLikeError(line)).toBe(false);
});

it('finds the last error, but none that a progress bar has overwritten', () => {
  expect(lastErrorLine(['error: a', 'error: b', 'failed once\rdone', 'bye'])).toBe('error: b');
});

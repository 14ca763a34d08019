/** Tests that the advice after a failed connection check follows from the code of the error, whatever its words. */
import { expect, it, onTestFinished } from 'vitest';
import { CallError } from '../../../src/common/errors.ts';
import { runCheck, targetUnder } from '../../../src/core/connections/check.ts';
import { sshHosts } from '../../../src/core/hosts/ssh/ssh.ts';
import { noResponse } from '../../../src/core/http-client/error.ts';
import { startSshd } from '../../support/sshd.ts';

const coded = (code: string, cause?: Error): Error =>
  new CallError('connecting took longer than 20 s', { retryable: true, sent: false, code, cause });

it.each([
  ['a timeout of the HTTP client', noResponse('GET /', coded('ETIMEDOUT')), 'firewalls'],
  ['a code below that of a library', coded('ESOCKET', coded('ECONNREFUSED')), 'port is closed'],
  ['a call that was aborted by its time limit', new DOMException('', 'TimeoutError'), 'firewalls'],
  [
    'a server that accepts the connection and stays silent',
    noResponse('GET /', new CallError('', { retryable: true, sent: true, code: 'ETIMEDOUT' })),
    'The connection works',
  ],
  ['a name that does not resolve', coded('ENOTFOUND'), 'DNS'],
  ['an error that only mentions a timeout', new Error('the feed says: scan timed out'), 'credentials'],
])('gives the right advice after %s', async (_, error, advice) => {
  const { fix } = await runCheck(targetUnder('Prometheus', 'prometheus'), () => Promise.reject(error));

  expect(fix).toContain(advice);
});

it('neither blames the network nor quotes the script if a command hangs after the login', async () => {
  const sshd = await startSshd();
  const hosts = sshHosts({
    user: sshd.user,
    key: sshd.userKey,
    port: sshd.port,
    knownHosts: [sshd.knownHosts()],
  });
  onTestFinished(() => {
    hosts.close();
    sshd.stop();
  });
  const limit = new AbortController();
  const target = { name: 'guests', address: '`ssh.port`', fix: '', whenSlow: 'libvirt is hanging' };

  // The time is up as soon as the command has begun, however long the login takes.
  const checked = await runCheck(target, async () => {
    const onLine = () => limit.abort(new DOMException('', 'TimeoutError'));
    const how = { timeoutMs: 600_000, signal: limit.signal, onLine };
    return (
      await hosts.host('127.0.0.1').run(['sh', '-c', 'echo begun; while [ -d ~ ]; do sleep 0.1; done'], how)
    ).stdout;
  });

  expect(checked).toMatchObject({ detail: expect.not.stringContaining('sleep'), fix: 'libvirt is hanging' });
});

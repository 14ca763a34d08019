/** A step that may no longer act sends no HTTP request, OpenStack change or SSH command. */
import { existsSync } from 'node:fs';
import http from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { assertMayAct, guarded, unguarded } from '../../src/common/step-guard.ts';
import type { CallScript } from '../../src/core/engine/redis/scripts.ts';
import { sshHosts } from '../../src/core/hosts/ssh/ssh.ts';
import { callHttp } from '../../src/core/http-client/call-http.ts';
import { openHttpClient } from '../../src/core/http-client/client.ts';
import { CLI, jobOf, until } from '../core/engine/support/jobs.ts';
import { openTestBed } from '../support/engine.ts';
import { startSshd } from '../support/sshd.ts';

const refuse = (): never => {
  throw new Error('the lease is over');
};

describe('a step that is no longer allowed to make changes', () => {
  let server: http.Server;
  let url: URL;
  let seen: string[];

  beforeEach(async () => {
    seen = [];
    server = http.createServer((request, answer) => {
      seen.push(request.method ?? '');
      answer.end('{}');
    });
    await new Promise<void>((listens) => server.listen(0, '127.0.0.1', listens));
    url = new URL(`http://127.0.0.1:${(server.address() as AddressInfo).port}/`);
  });
  afterEach(() => {
    server.closeAllConnections();
    server.close();
  });

  function post(): Promise<unknown> {
    const call = { method: 'POST', url: url.href, headers: {} } as const;
    return callHttp(call, { timeoutMs: 10_000, signal: new AbortController().signal });
  }

  it('an `http` step sends no request once it is no longer allowed to make changes', async () => {
    await expect(guarded(refuse, post)).rejects.toThrow('the lease is over');
    expect(seen).toEqual([]);
  });

  it('a step that is no longer allowed to make changes can still read from OpenStack', async () => {
    const exchange = openHttpClient().send;
    const limits = { url, headers: {}, connectMs: 10_000, answerMs: 10_000 };

    await guarded(refuse, () => exchange({ method: 'GET', ...limits }));
    for (const method of ['POST', 'PUT', 'PATCH', 'DELETE'] as const) {
      await expect(guarded(refuse, () => exchange({ method, ...limits }))).rejects.toThrow(
        'the lease is over',
      );
    }

    expect(seen).toEqual(['GET']);
  });

  it('a step that is no longer allowed to make changes starts no command on a host, even if it was already connecting', async () => {
    const sshd = await startSshd();
    onTestFinished(() => sshd.stop());
    const { user, userKey: key, port } = sshd;
    const hosts = sshHosts({
      user,
      key,
      port,
      knownHosts: [sshd.knownHosts()],
      addresses: { hv01: '127.0.0.1' },
    });
    onTestFinished(() => hosts.close());
    const file = join(sshd.dir, 'touched');
    let isOver = false;
    const check = (): void => {
      if (isOver) refuse();
    };

    const running = guarded(check, () => hosts.host('hv01').run(['touch', file], { timeoutMs: 10_000 }));
    isOver = true;

    await expect(running).rejects.toThrow('the lease is over');
    expect(existsSync(file)).toBe(false);
  });

  it('a step whose lease could not be renewed is not allowed to make changes', async () => {
    const testBed = await openTestBed();
    onTestFinished(() => testBed.close());
    const silent =
      (call: CallScript): CallScript =>
      (name, ...args) =>
        name === 'renew-run' ? new Promise(() => {}) : call(name, ...args);
    const after = Promise.withResolvers<unknown>();
    const job = jobOf((ctx) =>
      ctx.step('act', { effect: 'idempotent' }, async ({ signal }) => {
        await until(signal).catch(() => {});
        after.resolve(post().catch((error: unknown) => error));
      }),
    );
    const { engine } = await testBed.engine(
      { act: job },
      { around: silent, timings: { leaseMs: 2000, renewMs: 500 } },
    );

    const outcome = await engine.work(await engine.create({ job: 'act', ...CLI }));

    expect(outcome).toBe('lost');
    expect(await after.promise).toMatchObject({ name: 'FenceLost' });
    expect(seen).toEqual([]);
  });
});

it('stopping a step does not block code that runs outside any step', () => {
  expect(() => guarded(refuse, assertMayAct)).toThrow('the lease is over');
  expect(() => guarded(refuse, () => unguarded(assertMayAct))).not.toThrow();
});

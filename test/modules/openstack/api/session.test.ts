/** Calls to a faulty cloud: expired tokens, errors, lost and late responses. */

import { afterEach, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { z } from 'zod';
import { OpenStackError } from '../../../../src/modules/openstack/api/error.ts';
import { openSession, type ServiceCall } from '../../../../src/modules/openstack/api/session.ts';
import { closedAddress } from '../../../support/ports.ts';
import { type FakeOpenStack, startFakeOpenStack } from './fake-openstack.ts';
import { pem, sample } from './samples.ts';

let cloud: FakeOpenStack;
beforeEach(async () => {
  cloud = await startFakeOpenStack();
});
afterEach(() => cloud.stop());

const list: ServiceCall = { service: 'compute', method: 'GET', path: '/os-aggregates' };
const action: ServiceCall = {
  service: 'compute',
  method: 'POST',
  path: '/servers/1/action',
  body: { pause: null },
};
const Anything = z.unknown();

function tries(request: string): number {
  return cloud.log.filter((entry) => entry === request).length;
}

async function errorOf(call: Promise<unknown>): Promise<OpenStackError> {
  const error: unknown = await call.catch((thrown: unknown) => thrown);
  if (!(error instanceof OpenStackError)) throw new Error(`not an OpenStackError: ${String(error)}`);
  return error;
}

describe('a token', () => {
  it('requests only one Keystone token for concurrent calls', async () => {
    const session = openSession(cloud.settings);

    await Promise.all([session(list, Anything), session(list, Anything), session(list, Anything)]);

    expect(tries('POST /auth/tokens')).toBe(1);
  });

  it('renews a rejected token only once, even if many calls were using it', async () => {
    const session = openSession(cloud.settings);
    await session(list, Anything);
    cloud.keystone.tokens.clear();

    await Promise.all([session(list, Anything), session(list, Anything), session(list, Anything)]);

    expect(tries('POST /auth/tokens')).toBe(2);
  });

  it.each([
    ['an hour', 1, 5, 1],
    ['an hour', 1, 7, 2],
    ['a day', 24, 17 * 60, 1],
    ['a day', 24, 19 * 60, 2],
  ])(
    'starts a migration only with a token that is young enough: valid for %s (%i h), %i minutes old',
    async (_, hours, minutes, logins) => {
      cloud.keystone.tokenLifeMs = hours * 3_600_000;
      const session = openSession(cloud.settings);
      await session(list, Anything);
      const later = vi.spyOn(Date, 'now').mockReturnValue(Date.now() + minutes * 60_000);
      onTestFinished(() => later.mockRestore());

      await session(list, Anything);
      expect(tries('POST /auth/tokens')).toBe(1);
      await session({ ...list, startsMigration: true }, Anything);
      expect(tries('POST /auth/tokens')).toBe(logins);
    },
  );

  it('renews a token before it expires according to Keystone’s clock', async () => {
    cloud.keystone.tokenLifeMs = 0;
    const session = openSession(cloud.settings);

    await session(list, Anything);
    await session(list, Anything);

    expect(tries('POST /auth/tokens')).toBe(2);
    expect(tries('GET /os-aggregates')).toBe(2);
  });

  it('throws instead of looping forever if the token is rejected twice', async () => {
    cloud.instead('GET /os-aggregates', { status: 401 }, { status: 401 }, { status: 401 });

    const error = await errorOf(openSession(cloud.settings)(list, Anything));

    expect(error).toMatchObject({ status: 401, retryable: false });
    expect(tries('GET /os-aggregates')).toBe(2);
  });

  it('reports a failed login without the password, and logs in again for the next call', async () => {
    const credential = { ...cloud.settings.credential, password: 'hunter2' };
    const session = openSession({ ...cloud.settings, credential });

    const error = await errorOf(session(list, Anything));
    await errorOf(session(list, Anything));

    expect(error).toMatchObject({ status: 401, retryable: false });
    expect(error.message).toMatch(
      /^the Keystone login to cloud test \(clouds.yaml\) returned 401 with "The request you have made requires authentication." \[req-\d+\]$/,
    );
    expect(JSON.stringify([error, error.message, error.stack])).not.toMatch(/hunter2/);
    expect(tries('POST /auth/tokens')).toBe(2);
  });

  it('logs in with an application credential without naming a project', async () => {
    const session = openSession({
      ...cloud.settings,
      credential: { kind: 'application credential', credential: { id: 'c0ffee' }, secret: 's' },
    });

    await session(list, Anything);

    expect(cloud.keystone.requests).toEqual([
      {
        auth: {
          identity: {
            methods: ['application_credential'],
            application_credential: { id: 'c0ffee', secret: 's' },
          },
        },
      },
    ]);
  });
});

describe('an idempotent call', () => {
  it.each([
    ['429 with Retry-After', { status: 429, headers: { 'retry-after': '0' } }],
    ['500', { status: 500, body: sample('hypervisors-500') }],
    ['a 503 from a proxy', { status: 503, body: '<html><h1>503 Service Unavailable</h1></html>' }],
    ['a connection reset', 'reset'],
    ['a truncated response', 'half'],
  ] as const)('retries an idempotent request after %s', async (_, answer) => {
    cloud.instead('GET /os-aggregates', answer, answer);

    const got = await openSession(cloud.settings)(list, z.object({ aggregates: z.array(Anything) }));

    expect(got.aggregates).toHaveLength(3);
    expect(tries('GET /os-aggregates')).toBe(3);
  });

  it('stops retrying an idempotent request when the time limit is reached', async () => {
    const settings = { ...cloud.settings, timing: { firstPauseMs: 1, longestPauseMs: 1, retryForMs: 0 } };
    cloud.instead('GET /os-aggregates', { status: 500, body: sample('hypervisors-500') });

    const error = await errorOf(openSession(settings)(list, Anything));

    expect(tries('GET /os-aggregates')).toBe(1);
    expect(error).toMatchObject({ status: 500, retryable: true });
    expect(error.requestId).toMatch(/^req-\d+$/);
    expect(error.message).toContain('MessagingTimeout');
    expect(error.message).toContain(`[${error.requestId}]`);
  });

  it('waits for the time in Retry-After before retrying', async () => {
    cloud.instead('GET /os-aggregates', { status: 429, headers: { 'retry-after': '0.2' } });
    const began = performance.now();

    await openSession(cloud.settings)(list, Anything);

    expect(performance.now() - began).toBeGreaterThan(195);
  });

  it.each([400, 403, 404, 409])('does not retry an idempotent request after status %i', async (status) => {
    cloud.instead('GET /os-aggregates', { status, body: sample('forbidden-403') });

    const error = await errorOf(openSession(cloud.settings)(list, Anything));

    expect(error.status).toBe(status);
    expect(tries('GET /os-aggregates')).toBe(1);
  });
});

describe('a POST', () => {
  it.each([429, 503])(
    'retries a POST after status %i, which shows that it was not processed',
    async (status) => {
      cloud.instead('POST /servers/1/action', { status });

      await openSession(cloud.settings)(action, Anything);

      expect(cloud.nova.actions).toHaveLength(1);
    },
  );

  it.each([
    ['a connection reset', 'reset'],
    ['a truncated response', 'half'],
    ['500', { status: 500, body: sample('hypervisors-500') }],
  ] as const)('does not retry a POST after %s, because it may have been processed', async (_, answer) => {
    cloud.instead('POST /servers/1/action', answer);

    const error = await errorOf(openSession(cloud.settings)(action, Anything));

    expect(error.retryable).toBe(true);
    expect(tries('POST /servers/1/action')).toBe(1);
  });

  it('sends a POST over a new connection, because the server may be closing an idle one', async () => {
    const session = openSession(cloud.settings);

    await session(list, Anything);
    await session(action, Anything);

    expect(cloud.asked.slice(-2).map(({ headers }) => headers.connection)).toEqual(['keep-alive', 'close']);
  });

  it('retries a POST whose token was rejected, because it was not processed', async () => {
    const session = openSession(cloud.settings);
    await session(list, Anything);
    cloud.keystone.tokens.clear();

    await session(action, Anything);

    expect(cloud.nova.actions).toHaveLength(1);
  });
});

describe('timeouts', () => {
  it.each(['silence', 'stall'] as const)(
    'aborts a request with a retryable error when it times out (%s)',
    async (answer) => {
      const settings = { ...cloud.settings, timing: { answerMs: 100, listMs: 10_000, retryForMs: 0 } };
      cloud.instead('GET /os-aggregates', answer);

      const error = await errorOf(openSession(settings)(list, Anything));

      expect(error.retryable).toBe(true);
      expect(error.message).toBe(
        `GET /os-aggregates to Nova at ${new URL(cloud.url).host} got no response: the request took longer than 0.1 s`,
      );
    },
  );

  it('uses a longer timeout for requests in which Nova waits for its cells', async () => {
    const settings = { ...cloud.settings, timing: { answerMs: 10_000, listMs: 100, retryForMs: 0 } };
    cloud.instead('GET /servers/detail', 'silence');
    const everyCell: ServiceCall = {
      service: 'compute',
      method: 'GET',
      path: '/servers/detail',
      everyCell: true,
    };

    const error = await errorOf(openSession(settings)(everyCell, Anything));

    expect(error.message).toContain('the request took longer than 0.1 s');
  });

  it('names the address in the error if the connection is refused', async () => {
    const closed = await closedAddress();
    const settings = { ...cloud.settings, authUrl: `http://${closed}/v3`, timing: { retryForMs: 0 } };

    const error = await errorOf(openSession(settings)(list, Anything));

    expect(error.retryable).toBe(true);
    expect(error.message).toBe(
      `the Keystone login to cloud test (clouds.yaml) at ${closed} got no response: connect ECONNREFUSED ${closed}`,
    );
  });
});

describe('service endpoints', () => {
  it('lists the available services if the catalog lacks the requested service', async () => {
    cloud.keystone.catalog.splice(
      cloud.keystone.catalog.findIndex(({ type }) => type === 'placement'),
      1,
    );

    const error = await errorOf(openSession(cloud.settings)({ ...list, service: 'placement' }, Anything));

    expect(error.retryable).toBe(false);
    expect(error.message).toBe(
      "Keystone's catalog has no service of type placement (available types: compute, identity)",
    );
  });

  it('uses an endpoint override instead of the endpoint in the catalog', async () => {
    cloud.keystone.catalog.length = 0;
    const settings = { ...cloud.settings, endpoints: { compute: `${cloud.url}/compute/v2.1` } };

    await openSession(settings)(list, Anything);

    expect(tries('GET /os-aggregates')).toBe(1);
  });

  it('accepts an endpoint that ends with the project ID, as in old catalogs', async () => {
    const compute = `${cloud.url}/compute/v2.1/a9200dac3eda4d09b72e6c045663392b`;

    await openSession({ ...cloud.settings, endpoints: { compute } })(list, Anything);

    expect(tries('GET /os-aggregates')).toBe(1);
  });

  it('accepts a Nova endpoint that has no version in its path', async () => {
    const v2 = { id: 'v2.0', version: '', min_version: '' };
    const v21 = { id: 'v2.1', version: '2.93', min_version: '2.1' };
    cloud.instead('GET ', { status: 200, body: { versions: [v2, v21] } });
    const settings = { ...cloud.settings, endpoints: { compute: `${cloud.url}/compute` } };

    await openSession(settings)(list, Anything);

    expect(tries('GET /os-aggregates')).toBe(1);
  });

  it.each([
    ['2.93', '2.87'],
    ['2.80', '2.80'],
  ])('if Nova supports microversions up to %s, the client uses %s', async (theirs, spoken) => {
    cloud.nova.maxMicroversion = theirs;

    await openSession(cloud.settings)(list, Anything);

    expect(cloud.asked.at(-1)?.headers['openstack-api-version']).toBe(`compute ${spoken}`);
  });

  it('throws if the newest microversion of a service is too old', async () => {
    cloud.nova.maxMicroversion = '2.53';

    const error = await errorOf(openSession(cloud.settings)(list, Anything));

    expect(error.retryable).toBe(false);
    expect(error.message).toBe(
      `Nova at ${cloud.url}/compute/v2.1 supports microversions up to 2.53, but Nightshift needs 2.69 or newer`,
    );
  });

  it('discovers the API version again with every new token, so that cloud upgrades are noticed', async () => {
    cloud.nova.maxMicroversion = '2.80';
    const session = openSession(cloud.settings);
    await session(list, Anything);
    cloud.nova.maxMicroversion = '2.93';
    cloud.keystone.tokens.clear();

    await session(list, Anything);

    expect(cloud.asked.at(-1)?.headers['openstack-api-version']).toBe('compute 2.87');
  });

  it('retries a failed version discovery in the next call', async () => {
    cloud.instead('GET /', { status: 404 });
    const session = openSession(cloud.settings);
    await errorOf(session(list, Anything));

    await session(list, Anything);

    expect(tries('GET /os-aggregates')).toBe(1);
  });
});

describe('an unexpected response', () => {
  it('names the first invalid fields of an unexpected response', async () => {
    cloud.instead('GET /os-aggregates', { status: 200, body: { aggregates: [{ name: 7 }] } });
    const Names = z.object({ aggregates: z.array(z.object({ name: z.string() })) });

    const error = await errorOf(openSession(cloud.settings)(list, Names));

    expect(error.retryable).toBe(false);
    expect(error.message).toMatch(
      /^GET \/os-aggregates to Nova returned an unexpected response \(aggregates.0.name: /,
    );
  });

  it('treats a response without valid JSON as retryable, because it probably comes from a proxy', async () => {
    cloud.instead('GET /os-aggregates', { status: 200, body: '<html>We are moving</html>' });

    const error = await errorOf(openSession(cloud.settings)(list, Anything));

    expect(error).toMatchObject({
      retryable: true,
      message: 'GET /os-aggregates to Nova returned 200 without valid JSON',
    });
  });
});

describe('TLS', () => {
  let secure: FakeOpenStack;
  beforeEach(async () => {
    secure = await startFakeOpenStack({ key: pem('server-key'), cert: pem('server') });
  });
  afterEach(() => secure.stop());

  it('trusts a cloud whose certificate is signed by the configured CA', async () => {
    await openSession({ ...secure.settings, ca: pem('ca') })(list, Anything);

    expect(secure.log).toContain('GET /os-aggregates');
  });

  it('rejects a certificate from an unknown CA before sending any secret', async () => {
    const error = await errorOf(openSession(secure.settings)(list, Anything));

    expect(error.retryable).toBe(false);
    expect(error.message).toContain('or set `cacert`');
    expect(secure.keystone.requests).toEqual([]);
  });
});

/** Errors: whether they are retryable, and how the service's message is extracted. */
import { describe, expect, it } from 'vitest';
import {
  connectionError,
  isTemporaryStatus,
  OpenStackError,
  openStackStatusError,
  unlessGone,
} from '../../../../src/modules/openstack/api/error.ts';
import { sample } from './samples.ts';

describe('HTTP status codes', () => {
  it.each([
    [400, false],
    [401, false],
    [403, false],
    [404, false],
    [408, true],
    [409, true],
    [413, false],
    [429, true],
    [500, true],
    [501, false],
    [502, true],
    [503, true],
    [504, true],
    [505, false],
  ])('decides whether HTTP status %i is retryable: %s', (status, retryable) => {
    expect(isTemporaryStatus(status)).toBe(retryable);
  });

  it.each([
    ["Cannot 'os-migrateLive' instance 3f12 while it is in task_state migrating", true],
    ["Cannot 'os-migrateLive' instance 7e6d while it is in vm_state stopped", false],
    ['Instance 7e6d is locked', false],
    ['Feature not supported with instances that have shares.', false],
  ])('decides whether a 409 response with "%s" is retryable: %s', (said, retryable) => {
    expect(isTemporaryStatus(409, said)).toBe(retryable);
  });
});

describe('error responses', () => {
  const call = 'GET /servers/detail to Nova';
  function messageFor(status: number, body: object | string, headers = {}): string {
    const text = typeof body === 'string' ? body : JSON.stringify(body);
    return openStackStatusError(call, { status, headers, text }).message;
  }

  it.each([
    [
      'Nova',
      403,
      sample('forbidden-403'),
      "Policy doesn't allow os_compute_api:servers:detail:get_all_tenants to be performed.",
    ],
    [
      'Keystone',
      401,
      { error: { message: 'The request you have made requires authentication.' } },
      'The request you have made requires authentication.',
    ],
    [
      'Placement',
      404,
      { errors: [{ title: 'Not Found', detail: 'No resource\n provider with uuid 1 ' }] },
      'No resource provider with uuid 1',
    ],
    ['a proxy', 503, '<html><body><h1>503 Service Unavailable</h1></body></html>', '503 Service Unavailable'],
    ['nobody', 502, '', ''],
  ])('includes the message from %s in an OpenStack error', (_, status, body, words) => {
    expect(messageFor(status, body)).toBe(`${call} returned ${status}${words && ` with "${words}"`}`);
  });

  it('includes the request ID in the error, so that operators can search the OpenStack logs', () => {
    const headers = { 'x-openstack-request-id': 'req-48da' };

    expect(messageFor(409, sample('busy-409'), headers)).toMatch(
      / while it is in task_state migrating" \[req-48da\]$/,
    );
  });
});

describe('network errors', () => {
  it.each([
    ['ECONNREFUSED', true],
    ['ECONNRESET', true],
    ['ETIMEDOUT', true],
    ['EAI_AGAIN', true],
    ['ENOTFOUND', false],
    ['CERT_HAS_EXPIRED', false],
    ['DEPTH_ZERO_SELF_SIGNED_CERT', false],
  ])('decides whether the network error %s is retryable: %s', (code, retryable) => {
    const error = connectionError('GET /servers to Nova', Object.assign(new Error('it failed'), { code }));

    expect(error.retryable).toBe(retryable);
    expect(error.message).toMatch(/^GET \/servers to Nova got no response: it failed/);
  });
});

describe('deleted resources', () => {
  const fault = { retryable: false, status: 404 };

  it('treats a resource as deleted if the service itself returns 404', async () => {
    const answer = Promise.reject(
      new OpenStackError('no', { ...fault, said: 'Instance 1 could not be found.' }),
    );

    await expect(unlessGone(answer)).resolves.toBeUndefined();
  });

  it('does not treat a resource as deleted if a proxy returns 404', async () => {
    await expect(unlessGone(Promise.reject(new OpenStackError('no', fault)))).rejects.toThrow('no');
  });
});

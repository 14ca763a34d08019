/** The health of a Backend.AI component, derived from curl's exit code and output. */
import { expect, it } from 'vitest';
import { healthFaultOf } from '../../../src/modules/backend-ai/health.ts';

it.each([
  [0, '200', 'healthy'],
  [0, '403', 'healthy'],
  [0, '404', 'healthy'],
  [0, '503', 'unhealthy'],
  [0, '', 'unhealthy'],
  [28, '000', 'unhealthy'],
  [7, '000', 'unreachable'],
  [127, '', 'unreachable'],
])(
  'if the health check\'s curl exits with %i and prints "%s", the Backend.AI component is %s',
  (exit, stdout, verdict) => {
    const fault = healthFaultOf(
      { component: 'manager', host: 'm1', environment: '' },
      {},
      { exit, stdout, stderr: '' },
    );

    expect(fault?.unreachable).toBe({ healthy: undefined, unhealthy: false, unreachable: true }[verdict]);
  },
);

/** Schema of the settings that say who may use the API and the console: permissions and OpenID Connect. */
import { isIP } from 'node:net';
import { z } from 'zod';
import { matchesWildcard } from '../../common/text/wildcard.ts';
import { didYouMeanMessage, notOneOf } from '../../common/validation-messages.ts';
import { webFault } from './forms.ts';
import type { SchemaContext } from './schema-context.ts';
import { file, Positive, secret, text, Word } from './schema-parts.ts';
import type { ResolveContext } from './secret.ts';

/** The first two forms read everything. The third reads and changes only the named jobs and their runs. */
export type Permission = 'read' | 'operate' | JobPermission;

/** In the list `operate`, this grants the same as the permission 'operate'. Restricted jobs still have to be named. */
export const EVERYTHING = '*';

interface JobPermission {
  /** Patterns have been replaced by the jobs that they match. */
  readonly operate: readonly string[];
  /**
   * Whether requests may only narrow the configured options. `true` applies to all jobs in `operate`. A list names the
   * jobs to which it applies, and arises only when the permissions of several groups are combined. The default is
   * `true`, unless `operate` has `"*"`.
   */
  readonly withinScope?: boolean | readonly string[] | undefined;
  /** Arises only for a user who is also in a group with the permission 'read'. */
  readonly readsEverything?: true;
}

export function permissionSchema(jobs: SchemaContext['jobs']): z.ZodType<Permission> {
  const names = Object.keys(jobs);
  const matching = (pattern: string): string[] => names.filter((job) => matchesWildcard(job, pattern));
  const grantedBy = (entry: string): string[] =>
    entry === EVERYTHING || names.includes(entry)
      ? [entry]
      : matching(entry).filter((job) => !jobs[job]?.restricted && !jobs[job]?.isStandIn);
  const forms = z.union(
    [
      z.enum(['read', 'operate']),
      z.strictObject({
        operate: z
          .array(Word)
          .min(1)
          .describe(
            'The jobs that the user or token may read and start, and whose runs they may control. In a name, `*` matches any text, but never a `restricted` job. The entry `"*"` also allows reading everything',
          ),
        withinScope: z
          .boolean()
          .optional()
          .describe(
            'Prevent requests from going beyond the options that are configured for the permitted jobs. For example, a request may select fewer hosts than are configured, but not more. The default is true, unless `operate` contains `"*"`',
          ),
      }),
    ],
    {
      error: ({ input }) => notOneOf(input, ['read', 'operate', '{ operate: [job, …] }']),
    },
  );
  return forms
    .superRefine((may, ctx) => {
      if (typeof may === 'string') return;
      for (const [i, entry] of may.operate.entries())
        if (entry !== EVERYTHING && matching(entry).length === 0)
          ctx.addIssue({
            code: 'custom',
            path: ['operate', i],
            message: didYouMeanMessage('job', entry, names),
          });
    })
    .overwrite((may) =>
      typeof may === 'string' ? may : { ...may, operate: [...new Set(may.operate.flatMap(grantedBy))] },
    );
}

export function oidcSchema(site: ResolveContext, jobs: SchemaContext['jobs']) {
  return z.strictObject({
    issuer: text(webFault).describe('The issuer URL of the identity provider'),
    clientId: Word.describe('The client ID under which Nightshift is registered with the identity provider'),
    clientSecret: secret(site)
      .optional()
      .describe('The client secret, as a secret reference. Leave it out for a public client'),
    ca: file(site).optional().describe('A PEM file with CA certificates to trust for the identity provider'),
    label: Word.default('single sign-on').describe(
      'The name of the identity provider on the sign-in button, after "Sign in with"',
    ),
    scopes: z
      .array(Word)
      .default(['profile', 'email'])
      .describe('The scopes to request in addition to `openid`. Some identity providers also need `groups`'),
    nameClaim: Word.default('preferred_username').describe('The claim that contains the user name'),
    groupsClaim: Word.default('groups').describe(
      'The claim that contains the groups of the user. It can be a path, such as realm_access.roles',
    ),
    sessionHours: Positive.max(30 * 24)
      .default(12)
      .describe(
        'How many hours a session lasts. Groups are read only at sign-in, so a user who is removed from a group keeps access for up to this long',
      ),
    groups: z
      .record(z.string(), permissionSchema(jobs))
      .refine((groups) => Object.keys(groups).length > 0, { error: 'is empty, so nobody could sign in' })
      .describe(
        'The permission of each group: `read`, `operate`, or `{ operate: [JOB, …] }`. Users in none of these groups cannot sign in',
      ),
  });
}

export type OidcConfig = z.output<ReturnType<typeof oidcSchema>>;

/** A prefix length of 0 is refused, because it would let every visitor choose their own address. */
export function proxyFault(proxy: string): string | undefined {
  const [, address = '', prefix] = /^([^/]+)(?:\/([1-9]\d*))?$/.exec(proxy) ?? [];
  const ipVersion = isIP(address);
  const isAddress = ipVersion !== 0;
  const fitsPrefix = prefix === undefined || Number(prefix) <= (ipVersion === 4 ? 32 : 128);
  return isAddress && fitsPrefix ? undefined : 'must be an IP address, or a network such as 10.0.0.0/24';
}

/** A token or a user of the console, with their permission. */
export interface Requester {
  readonly name: string;
  readonly may: Permission;
}

/** `local`: a command on this machine, or the daemon itself. Whoever can read the state directory may do everything. */
export type StartedBy = Requester | 'local';

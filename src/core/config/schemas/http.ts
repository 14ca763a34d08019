/** Schema of the section `http`. */

import { z } from 'zod';
import { oidcSchema, permissionSchema, proxyFault } from '../access.ts';
import * as form from '../forms.ts';
import type { SchemaContext } from '../schema-context.ts';
import { path, secret, text, Word } from '../schema-parts.ts';

export const Listen = text(form.listenFault).transform(form.parseListen).prefault('127.0.0.1:7460');

export function httpSchema(site: SchemaContext) {
  const { jobs } = site;
  const keys = z.strictObject({
    listen: Listen.describe(
      'The address and port to listen on. Any address other than loopback requires `tls` or `insecure`',
    ),
    /** Never ends with a slash. */
    publicUrl: text(form.publicUrlFault)
      .transform((url) => new URL(url).href.replace(/\/+$/, ''))
      .optional()
      .describe(
        'The URL at which browsers reach the web console. Without it, mails and notifications contain no links to the console',
      ),
    tls: z
      .strictObject({
        cert: path(site).describe('A PEM file with the server certificate'),
        key: secret(site).describe(
          'The private key in PEM format, as a secret reference such as file:/etc/nightshift/tls-key.pem',
        ),
      })
      .optional()
      .describe('The certificate and private key for HTTPS'),
    insecure: z
      .boolean()
      .default(false)
      .describe(
        'Allow plain HTTP on an address other than loopback. Use this only behind a proxy that terminates TLS',
      ),
    trustedProxies: z
      .array(text(proxyFault))
      .optional()
      .describe('IP addresses or networks of reverse proxies whose X-Forwarded-For header is trusted'),
    oidc: oidcSchema(site, jobs)
      .optional()
      .describe('Single sign-on to the web console with OpenID Connect. Requires `publicUrl`'),
    tokens: z
      .array(
        z.strictObject({
          name: Word.describe(
            'The name of the user or program that uses the token. It is shown in the audit log',
          ),
          may: permissionSchema(jobs).describe(
            'What the token allows: `read`, `operate`, or `{ operate: [JOB, …] }` to read and operate only the listed jobs',
          ),
          sha256: text(form.digestFault).describe('The SHA-256 hash of the token, in hexadecimal'),
        }),
      )
      .default([])
      .describe(
        'The tokens that give access to the API and the web console. `nightshift token NAME` creates a token and prints its entry',
      ),
  });
  return keys.superRefine(({ listen, tls, insecure, tokens, oidc, publicUrl }, ctx) => {
    const fault = (key: PropertyKey[], message: string) =>
      ctx.addIssue({ code: 'custom', path: key, message });
    if (!form.isLoopback(listen.host) && !tls && !insecure) {
      const ways = 'set `tls: { cert, key }`, or `insecure: true` if a reverse proxy terminates TLS';
      fault(
        ['listen'],
        `${listen.host} is reachable from other machines, so connections must be encrypted: ${ways}`,
      );
    }
    if (oidc && !publicUrl)
      fault(['oidc'], 'requires publicUrl, because the identity provider redirects users to that URL');
    if (tls && insecure) fault(['insecure'], 'cannot be combined with tls');
    tokens.forEach(({ name }, i) => {
      const first = tokens.findIndex((token) => token.name === name);
      if (first < i) fault(['tokens', i, 'name'], `another token is already named ${name}`);
    });
  });
}

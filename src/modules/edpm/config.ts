/** The configuration key `kubernetes`. */

import { z } from 'zod';
import type { ConfigOf } from '../../core/config/schema.ts';
import type { SchemaContext } from '../../core/config/schema-context.ts';
import { apiFaults, apiKeys, signInOf, Word } from '../../core/config/schema-parts.ts';

export default function configKeys(site: SchemaContext) {
  return {
    kubernetes: kubernetesSchema(site)
      .optional()
      .describe('The Kubernetes cluster that runs the OpenStack control plane, for the job update-edpm'),
  };
}

declare module '../../core/config/schema.ts' {
  interface ModuleConfig extends ConfigOf<typeof configKeys> {}
}

/** The API of the Kubernetes cluster that runs the control plane of the cloud. */
function kubernetesSchema(site: SchemaContext) {
  const { url, token, ca } = apiKeys(site);
  return z
    .strictObject({
      url: url.describe('The URL of the Kubernetes API server, such as https://api.cluster.example.org:6443'),
      token: token.describe('The token of a service account, as a secret reference'),
      ca,
      namespace: Word.default('openstack').describe('The namespace of the OpenStack control plane'),
    })
    .superRefine(apiFaults)
    .transform(({ url, namespace, ...signIn }) => ({ url, namespace, ...signInOf(signIn) }));
}

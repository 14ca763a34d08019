/** The interface through which jobs read and change Kubernetes resources. */

/**
 * The API path of a kind of resource, as in `/apis/core.openstack.org/v1beta1/…/openstackversions`, and its
 * name.
 */
export interface ResourceKind {
  readonly group: string;
  readonly version: string;
  readonly plural: string;
  readonly kind: string;
}

export interface Resource {
  readonly metadata: { readonly name: string; readonly labels?: Readonly<Record<string, string>> };
  readonly spec?: object;
}

/** Works in the configured namespace. Throws errors with a `retryable` flag and the HTTP `status` of the API. */
export interface Kubernetes {
  /** All resources of the kind, or those that a label selector matches: `app in (one,two)`. */
  list(kind: ResourceKind, labels?: string): Promise<readonly unknown[]>;
  /** Creates the resource. Returns false, and changes nothing, if a resource with that name already exists. */
  create(kind: ResourceKind, resource: Resource): Promise<boolean>;
  /** Applies `change` to the resource as a JSON merge patch (RFC 7386). */
  patch(kind: ResourceKind, name: string, change: object): Promise<void>;
}

/** Whether the API refused a request because the token lacks a permission. */
export function isForbidden(error: unknown): boolean {
  return error instanceof Error && 'status' in error && error.status === 403;
}

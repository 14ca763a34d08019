/** Why the last resort leaves a server to an operator. The codes and their facts are stored, so never rename them. */
export type RestartProhibition =
  /** It is locked or not running normally, or its drain policy is `never`. */
  | { readonly code: 'protected'; readonly isLocked: boolean; readonly status: string }
  /** It needs a secret of its owner in order to start. */
  | { readonly code: 'needs-secret' }
  | { readonly code: 'runs-nightshift' }
  /** That member of its cluster would be down at the same time. */
  | { readonly code: 'cluster'; readonly member: string }
  | { readonly code: 'no-owner' }
  | { readonly code: 'undelivered' }
  /** `reply` is the id of the owner's request, as long as no operator has decided on it. */
  | { readonly code: 'exception'; readonly until: string; readonly reply?: string };

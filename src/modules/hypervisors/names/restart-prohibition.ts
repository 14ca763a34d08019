/** Why a server must not be restarted without its owner's consent, even after a notice. The codes and facts are stored. */
export type RestartProhibition =
  /** It is locked or not running normally, or its drain policy is `never`. */
  | { readonly code: 'protected'; readonly isLocked: boolean; readonly status: string }
  /** It needs a secret of its owner in order to start. */
  | { readonly code: 'needs-secret' }
  | { readonly code: 'runs-nightshift' }
  /** That member of its cluster would be down at the same time. */
  | { readonly code: 'cluster'; readonly member: string }
  | { readonly code: 'no-owner' }
  /** The notice has not reached its owner. */
  | { readonly code: 'undelivered' }
  /** Its owner wants it to keep running. `reply` is the id of that request, as long as no operator has decided on it. */
  | { readonly code: 'exception'; readonly until: string; readonly reply?: string };

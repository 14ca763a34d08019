/** Who has a hypervisor once a run has let go of it. The values are stored, so only the names may change. */

export const ReleasedTo = {
  service: 'service',
  /** A campaign has taken over its reservation. */
  campaign: 'taken',
  /** It stays disabled under a reason that is not this run's. */
  whoeverDisabledIt: 'somebody else',
  /** It stays disabled, because a server that was moved has been harmed. */
  operator: 'a person',
} as const;

/** Size, rate and time limits of the HTTP server. */

export interface RequestLimits {
  /** Maximum size of a request body. */
  readonly bodyBytes: number;
  readonly headerBytes: number;
  /** Time limit for receiving a whole request, including its body. */
  readonly requestMs: number;
  /** Idle connections are closed after this time; streams send a comment before that. */
  readonly idleMs: number;
  /** Requests per minute with one token, and without a token from one address. */
  readonly perMinute: number;
  readonly anonymousPerMinute: number;
  /** Maximum number of logs followed at the same time, and of live pages. */
  readonly followers: number;
  readonly heartbeatMs: number;
  /** How often a followed log is read. */
  readonly pollMs: number;
  /** How often a live page is checked for changes. */
  readonly liveMs: number;
  /** The same while its run is running. Hosts send output once a second, and it must be shown within two. */
  readonly outputMs: number;
  /** How long the start of a job from the console waits for its dry run to be repeated; less than `idleMs`. */
  readonly recheckMs: number;
  /** How long Redis may take to respond to a probe; a request waits for at most two of them. */
  readonly silenceMs: number;
  /** Time limit for a query while Redis responds to probes. */
  readonly answerMs: number;
  /** Time for open requests to finish when the server closes. */
  readonly shutdownMs: number;
}

export const LIMITS: RequestLimits = {
  bodyBytes: 256 * 1024,
  headerBytes: 16 * 1024,
  requestMs: 10_000,
  idleMs: 60_000,
  perMinute: 1200,
  anonymousPerMinute: 60,
  followers: 100,
  heartbeatMs: 15_000,
  pollMs: 250,
  liveMs: 1000,
  outputMs: 700,
  recheckMs: 25_000,
  silenceMs: 450,
  answerMs: 10_000,
  shutdownMs: 1000,
};

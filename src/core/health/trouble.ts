/** The ways in which a daemon can be unable to work, and the warnings that come before them. */
import type { EpochMs } from '../../common/time/instant.ts';
import type { DroppedMail } from '../engine/outbox.ts';

/** Something that keeps a daemon from doing its work. */
export type Fault =
  | { readonly kind: 'disk-full'; readonly machine: string; readonly path: string }
  | { readonly kind: 'redis-away'; readonly why: string }
  | { readonly kind: 'redis-unreliable'; readonly why: string }
  | {
      readonly kind: 'redis-untrusted';
      readonly why: string;
      readonly remedy: 'accept' | 'upgrade' | 'migrate';
    }
  | { readonly kind: 'redis-files-lost'; readonly why: string }
  | { readonly kind: 'leaving' }
  | { readonly kind: 'stuck'; readonly why: string }
  | { readonly kind: 'schedules-stopped'; readonly why: string; readonly isStuck: boolean }
  | { readonly kind: 'run-not-taken'; readonly run: string; readonly forMs: number }
  | {
      readonly kind: 'relay';
      readonly since: EpochMs;
      readonly why: string;
      readonly waiting: number;
      /** Connecting and logging in work. */
      readonly refusesRecipients: boolean;
    };

/** Something that needs attention while the daemon still works. */
export type Warning =
  | {
      readonly kind: 'disk-filling';
      readonly machine: string;
      readonly path: string;
      readonly unit: 'bytes' | 'inodes';
      readonly free: number;
    }
  | { readonly kind: 'redis-filling'; readonly usedBytes: number; readonly limitBytes: number }
  | ({ readonly kind: 'credential-expiring'; readonly hasExpired: boolean } & Expiry)
  | { readonly kind: 'no-relay'; readonly count: number }
  | { readonly kind: 'mails-dropped'; readonly mails: readonly DroppedMail[] }
  | {
      readonly kind: 'mails-delayed';
      readonly count: number;
      /** These describe the oldest. */
      readonly since: EpochMs;
      readonly subject: string;
      readonly why: string;
    };

/** `daemon` is set if a daemon other than this process has the trouble. */
export type Trouble = (Fault | Warning) & { readonly daemon?: string };

export interface Health {
  /** The cause comes before its consequences. Empty if the daemon can do its work. */
  readonly faults: readonly Fault[];
  readonly warnings: readonly Warning[];
}

/** A credential that stops working at a known time. */
export interface Expiry {
  /** `The password of the OpenStack user nightshift` */
  readonly name: string;
  readonly at: EpochMs;
  /** What to do, as a sentence. */
  readonly renewal: string;
}

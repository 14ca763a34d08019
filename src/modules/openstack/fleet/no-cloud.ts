/** Tells an installation that has no OpenStack at all from one whose cloud does not answer. */
import { codeOf } from '../../../common/errors.ts';

/** The code of every error of `ctx.cloud` if no cloud is configured. */
export const NO_CLOUD = 'no-cloud';

/** For `catch`: without a cloud, a list of its hosts is empty. Any other error is thrown again. */
export function noneWithoutCloud(error: unknown): [] {
  if (codeOf(error) === NO_CLOUD) return [];
  throw error;
}

/** The code of an error which says that a service of the cloud is down. */
export const CLOUD_UNAVAILABLE = 'cloud-unavailable';

/** The code of an error which says that Keystone or a service has refused our credential. */
export const CREDENTIAL_REFUSED = 'credential-refused';

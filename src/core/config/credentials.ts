/** Turns the credentials of a configured API into the form that its client takes. */
import { readKeyFile } from './read-key-file.ts';
import type { Secret } from './secret.ts';

interface Credentials {
  readonly token?: Secret | undefined;
  readonly login?: { readonly user: string; readonly password: Secret } | undefined;
  /** Path of a file with certificate authorities. */
  readonly ca?: string | undefined;
}

/** Throws if the file of authorities cannot be read. */
export async function revealCredentials({ token, login, ca }: Credentials) {
  return {
    ...(token && { token: token.reveal() }),
    ...(login && { login: { user: login.user, password: login.password.reveal() } }),
    ...(ca !== undefined && { ca: await readKeyFile(ca) }),
  };
}

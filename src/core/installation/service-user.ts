/** Lets a command that root has started continue as the user of the service. */
import { flushCompileCache } from 'node:module';
import { userInfo } from 'node:os';
import { readControlSettings } from '../config/control-settings.ts';
import { ownerOf } from '../config/state.ts';

/** Does nothing if the state directory cannot be determined; reading the whole configuration then says why. */
export async function becomeServiceUser(path: string | undefined): Promise<void> {
  if (process.getuid?.() !== 0) return;
  const settings = await readControlSettings({ path, env: process.env, cwd: process.cwd() }).catch(
    () => undefined,
  );
  if (settings !== undefined) becomeOwner(settings.stateDir);
}

/**
 * Root switches to the user of the service. Otherwise the service could not use files written to the state directory,
 * or a private Redis started here.
 */
export function becomeOwner(stateDir: string): void {
  const owner = ownerOf(stateDir);
  if (process.getuid?.() !== 0 || owner === undefined || owner.uid === 0) return;
  // The cache is in root's home, where nothing can be written afterwards.
  flushCompileCache();
  process.setgroups?.([owner.gid]);
  process.setgid?.(owner.gid);
  process.setuid?.(owner.uid);
  process.env.HOME = homeOf() ?? stateDir;
}

function homeOf(): string | undefined {
  try {
    return userInfo().homedir;
  } catch {
    return undefined;
  }
}

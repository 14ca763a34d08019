/** Environment that lets all processes of the tests share Node's compile cache, which halves the time of each start. */
import { flushCompileCache } from 'node:module';
import { homedir } from 'node:os';
import { join } from 'node:path';

export const COMPILE_CACHE = {
  NODE_COMPILE_CACHE:
    process.env.NODE_COMPILE_CACHE ??
    join(process.env.XDG_CACHE_HOME || join(homedir(), '.cache'), 'nightshift'),
};

/** For programs that tests kill: Node writes the cache only at an orderly exit. */
export function saveCompiledCode(): void {
  flushCompileCache();
}

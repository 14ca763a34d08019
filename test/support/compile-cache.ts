/** Environment that lets all processes of the tests share Node's compile cache, which halves the time of each start. */
import { homedir } from 'node:os';
import { join } from 'node:path';

export const COMPILE_CACHE = {
  NODE_COMPILE_CACHE:
    process.env.NODE_COMPILE_CACHE ??
    join(process.env.XDG_CACHE_HOME || join(homedir(), '.cache'), 'nightshift'),
};

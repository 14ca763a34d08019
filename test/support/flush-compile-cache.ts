/** Imported by programs that tests kill. Node saves compiled code only at an orderly exit, so each start would compile again. */
import { flushCompileCache } from 'node:module';

setImmediate(flushCompileCache);

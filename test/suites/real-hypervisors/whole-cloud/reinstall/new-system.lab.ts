/** A reinstallation that nobody disturbs. */
import { playReinstallation } from './story.ts';

playReinstallation();

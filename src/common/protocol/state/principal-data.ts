/** The principal of a client in a request that a broker forwards to the controller. */
import { bool, message, string } from '../schema.ts';

export const principalData = message('DefaultPrincipalData', '0', '0+', {
  type: string('0+'),
  name: string('0+'),
  tokenAuthenticated: bool('0+'),
});

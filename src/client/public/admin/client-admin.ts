/**
 * The admin client for applications, whose results support `JSON.stringify`. It also rejects unknown options. The CLI and
 * console format their own JSON and check their own input.
 */

import { withJsonInParts } from '../../base/with-json.ts';
import { Admin } from './admin.ts';
import { checkAdminOptions } from './admin-options.ts';

export class ClientAdmin extends Admin {}

for (const [name, property] of Object.entries(Object.getOwnPropertyDescriptors(Admin.prototype))) {
  const method: unknown = property.value;
  if (name === 'constructor' || typeof method !== 'function') continue;
  async function value(this: Admin, ...values: unknown[]): Promise<unknown> {
    checkAdminOptions(name as keyof Admin, values);
    return withJsonInParts(await Reflect.apply(method as () => unknown, this, values));
  }
  Object.defineProperty(ClientAdmin.prototype, name, { ...property, value });
}

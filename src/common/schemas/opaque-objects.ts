/**
 * Returns the name of a built-in type whose content is not in its properties, such as `Headers`, `Blob` or
 * `ArrayBuffer`. An encoder that treated it as a plain object would write an empty one.
 */
export function opaqueTypeOf(value: object): string | undefined {
  const tag = Object.prototype.toString.call(value).slice('[object '.length, -1);
  return tag !== 'Object' && Object.keys(value).length === 0 ? tag : undefined;
}

export const ONLY_GETTERS = 'an object that has only getters and no toJSON method';

/** Whether an instance exposes its state only through the getters of its class, as with private fields. JSON would have `{}`. */
export function hasOnlyGetters(value: object): boolean {
  for (const name in value) if (Object.hasOwn(value, name)) return false;
  // The last prototype is `Object.prototype` of some realm, whose getters belong to no class.
  for (let each = Object.getPrototypeOf(value); each && Object.getPrototypeOf(each); each = Object.getPrototypeOf(each))
    if (Object.values(Object.getOwnPropertyDescriptors(each)).some(({ get }) => get !== undefined)) return true;
  return false;
}

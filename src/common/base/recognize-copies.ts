/**
 * Lets `instanceof` accept the instances of other copies of a class. A process has several copies if it loads both `sluice` and
 * `sluice-client`, or one of them with both `import` and `require`. Subclasses keep the usual check.
 */
export function recognizeCopies(type: { readonly prototype: object }, name: string): void {
  const mark = Symbol.for(`sluice.${name}`);
  Object.defineProperty(type.prototype, mark, { value: true });
  Object.defineProperty(type, Symbol.hasInstance, {
    configurable: true,
    value(this: unknown, value: unknown): boolean {
      if (this !== type) return Function.prototype[Symbol.hasInstance].call(this, value);
      return typeof value === 'object' && value !== null && mark in value && value !== type.prototype;
    },
  });
}

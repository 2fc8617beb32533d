/** A known bug that a test puts into the code, so that some seed of the simulation must find it. */
import assert from 'node:assert/strict';
import type { StepKind } from './cluster-steps.ts';

export interface PlantedBug {
  readonly title: string;
  /** The consequence of this bug. A failure with another message does not count. */
  readonly expectedMessage: RegExp;
  /** The kinds of steps that trigger the bug. Default: all. */
  readonly stepKinds?: readonly StepKind[];
  /** Earlier seeds do not find the bug, with one voter and with three. Default: 1. */
  readonly firstSeeds?: readonly [number, number?];
  /** With three voters, seeds find the bug so rarely that the search takes minutes. It runs with one voter only. */
  readonly isRare?: boolean;
  install(): (() => void)[];
}

/** Replaces a method or getter. Returns a function that restores it. */
export function replace(prototype: object, name: string, descriptor: PropertyDescriptor): () => void {
  const original = Object.getOwnPropertyDescriptor(prototype, name);
  assert.ok(original !== undefined, `${name} does not exist`);
  Object.defineProperty(prototype, name, { ...descriptor, configurable: true });
  return () => Object.defineProperty(prototype, name, original);
}

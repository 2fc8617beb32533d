/** The action of a command whose code is loaded only when it runs. It gets the arguments and then the options. */
export function lazy<Args extends unknown[]>(load: () => Promise<(...args: Args) => void | Promise<void>>) {
  // Commander passes the command itself last, which must not end up in an optional parameter.
  return async (...args: unknown[]): Promise<void> => (await load())(...(args.slice(0, -1) as Args));
}

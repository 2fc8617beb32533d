export default {
  // Vitest leaves installed packages to Node. Here the package is a link, which it would take for sources.
  test: { include: ['*.vitest.mjs'], testTimeout: 60_000, server: { deps: { external: [/\/dist\/src\//] } } },
};

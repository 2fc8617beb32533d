export default {
  test: {
    testTimeout: 30_000,
    // Vitest leaves installed packages to Node. Here Sluice is a link, which it would take for sources.
    server: { deps: { external: [/\/dist\/src\//] } },
  },
};

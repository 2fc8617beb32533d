#!/usr/bin/env bash
# Runs a command as root with the caller's toolchains and caches, and then returns the caches to the caller, who saves them.
sudo --preserve-env env "PATH=$PATH" "HOME=$HOME" "$@"
status=$?
for cache in "$HOME"/{.cache,.m2,.npm}; do
  [ ! -d "$cache" ] || sudo chown -R "$(id -u):$(id -g)" "$cache"
done
exit "$status"

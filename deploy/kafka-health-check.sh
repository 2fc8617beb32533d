#!/bin/sh
# Stands in for the scripts of Kafka that compose files use as health checks. The exit code is theirs, the output is not.
set -eu
name=$(basename "$0" .sh)
brokers= config= action=

refuse() {
  echo "$name: this image has the script only for health checks. Use the command sluice instead: sluice --help" >&2
  exit 2
}

while [ $# -gt 0 ]; do
  case $1 in
    --bootstrap-server=*) brokers=${1#*=} ;;
    --command-config=* | --config=*) config=${1#*=} ;;
    --bootstrap-server | -b) [ $# -gt 1 ] || refuse; brokers=$2; shift ;;
    --command-config | --config | -c) [ $# -gt 1 ] || refuse; config=$2; shift ;;
    --list | cluster-id) action=$1 ;;
    *) refuse ;;
  esac
  shift
done

[ -n "$brokers" ] || refuse
set -- --brokers "$brokers" --timeout 5s
[ -z "$config" ] || set -- "$@" --command-config "$config"
case $name:$action in
  kafka-topics:--list) exec sluice topics list "$@" ;;
  kafka-broker-api-versions: | kafka-cluster:cluster-id) exec sluice wait "$@" ;;
  *) refuse ;;
esac

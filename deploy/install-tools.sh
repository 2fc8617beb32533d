#!/bin/sh
# A step of the Dockerfile: installs `sluice`, and the commands of src/tools/cli/image at the paths that other images
# have, below the given root.
set -eu
cd "$1"

script() {
  mkdir -p "$(dirname "$1")"
  printf '#!/bin/bash\nset -e\n%s\n' "$2" > "$1"
  chmod 775 "$1"
}
# For containers that replace the entry point of the image, and so its tini.
program() { script "$1" "[ \$\$ != 1 ] || exec tini -- \"\$0\" \"\$@\"; $2"; }
tool() { program "$1" "exec sluice __image $2 \"\$@\""; }

program usr/local/bin/sluice 'exec node /opt/sluice/dist/bundle/cli/main.js "$@"'

for name in kafka-acls kafka-broker-api-versions kafka-cluster kafka-configs kafka-console-consumer kafka-console-producer \
  kafka-storage kafka-topics zookeeper-server-start; do
  for directory in usr/bin opt/kafka/bin opt/bitnami/kafka/bin; do
    tool $directory/$name $name
    tool $directory/$name.sh $name
  done
done
for name in cub redpanda rpk; do tool usr/bin/$name $name; done
# Compose files for Redpanda often have both words in the first element of the command.
tool 'usr/bin/redpanda start' 'redpanda start'

for path in etc/kafka/docker/run etc/confluent/docker/launch opt/bitnami/scripts/kafka/run.sh; do tool $path launch; done
# Testcontainers edits these three, or reads them into its script.
script etc/confluent/docker/configure ''
script etc/confluent/docker/ensure ''
script etc/confluent/docker/bash-config ''
# Without the trap, bash goes on after a SIGINT that has not ended its child.
program etc/confluent/docker/run 'trap "exit 130" INT
/etc/confluent/docker/configure; /etc/confluent/docker/ensure; exec /etc/confluent/docker/launch "$@"'

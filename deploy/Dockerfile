# In the root of the repository: docker build -f deploy/Dockerfile -t sluice .
# docs/guides/containers.md describes the variables and the mounted files.

FROM node:26-slim AS build
WORKDIR /source
COPY package.json package-lock.json ./
RUN npm ci --ignore-scripts
COPY . .
RUN npm pack
WORKDIR /opt/sluice
# The lock file fixes the versions of the dependencies, which an installation of the package would choose anew.
# The package has no bytecode, and a new container would have to compile the broker at each start.
RUN tar -xzf /source/sluice-*.tgz --strip-components=1 \
 && cp /source/package-lock.json . \
 && cp /source/dist/bundle/cli/*.cache dist/bundle/cli/ \
 && npm ci --omit=dev --ignore-scripts --prefer-offline

FROM node:26-slim
# The health checks of many compose files call nc.
# libisal2 computes checksums four times as fast.
RUN apt-get update \
 && apt-get install -y --no-install-recommends libisal2 netcat-openbsd tini \
 && rm -rf /var/lib/apt/lists/*
COPY deploy/install-tools.sh /opt/install-tools.sh
# Testcontainers edits the scripts of Confluent's launcher as the user of the image.
RUN sh /opt/install-tools.sh / && chown -R 1000:0 /etc/confluent/docker && chmod 775 /etc/confluent/docker
COPY --from=build /opt/sluice /opt/sluice
# A new volume gets the owner of its directory. Group 0 is for platforms that choose the user themselves.
# Any user may keep data in the two directories under /tmp, as in an image where they do not exist yet.
RUN install -d -o 1000 -g 0 -m 775 /var/lib/kafka /var/lib/kafka/data /bitnami /bitnami/kafka /bitnami/kafka/data \
 && install -d -o 1000 -g 0 -m 775 /var/lib/redpanda /var/lib/redpanda/data /var/lib/sluice-image \
 && install -d -o 1000 -g 0 -m 777 /tmp/kraft-combined-logs /tmp/kafka-logs \
 && install -d /etc/kafka/secrets /mnt/shared/config
# The same user as in apache/kafka and confluentinc/cp-kafka, so that their volumes stay writable.
USER 1000:1000
WORKDIR /var/lib/kafka
VOLUME /var/lib/kafka/data
EXPOSE 9092 8092 8081
HEALTHCHECK --interval=10s --timeout=10s --start-period=120s CMD ["sluice", "wait", "--container", "--timeout", "5s"]
# The kernel drops a signal for the first process of a container unless it has a handler, which a starting Node or a shell has not.
ENTRYPOINT ["tini", "-s", "--"]
CMD ["sluice", "start", "--container"]

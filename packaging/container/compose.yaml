# docker compose -f packaging/container/compose.yaml up
#
# The data live in the container's memory; docs/containers.md shows how much mem_limit holds. When the container is killed they are gone, and the next
# start has what the files in /data hold: hence appendonly. compose.host.yaml keeps them.
services:
  kvstash:
    build:
      context: ../..
      dockerfile: packaging/container/Dockerfile
    image: kvstash
    environment:
      KVSTASH_REQUIREPASS: ${KVSTASH_PASSWORD:?set KVSTASH_PASSWORD, or only clients inside the container can connect}
      KVSTASH_APPENDONLY: "yes"
    ports:
      - "127.0.0.1:6380:6380"
    volumes:
      - data:/data
    mem_limit: 1280mb
    stop_grace_period: 5m
    restart: unless-stopped
volumes:
  data:

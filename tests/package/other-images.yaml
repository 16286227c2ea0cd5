# Usual services for other images. tests/package/other-images replaces each `image:` and nothing
# else. Every server has the password "secret", and an append-only file in its volume.
services:
  redis:
    image: redis:8
    command: redis-server /usr/local/etc/redis/redis.conf
    ports: ["7001:6379"]
    volumes: ["./redis.conf:/usr/local/etc/redis/redis.conf:ro", "redis:/data"]
  stack:
    image: redis/redis-stack-server:latest
    environment:
      REDIS_ARGS: --requirepass secret --appendonly yes
      REDISTIMESERIES_ARGS: RETENTION_POLICY 20
    ports: ["7002:6379"]
    volumes: ["stack:/data"]
  valkey:
    image: valkey/valkey:9
    environment:
      VALKEY_EXTRA_FLAGS: --requirepass secret --appendonly yes
    ports: ["7003:6379"]
    volumes: ["valkey:/data"]
  bitnami:
    image: bitnami/redis:latest
    environment:
      REDIS_PASSWORD: secret
      REDIS_DISABLE_COMMANDS: FLUSHDB,FLUSHALL
    ports: ["7004:6379"]
    volumes: ["bitnami:/bitnami/redis/data"]
  bitnami-valkey:
    image: bitnami/valkey:latest
    command: /opt/bitnami/scripts/valkey/run.sh --maxmemory 100mb
    environment:
      VALKEY_PASSWORD: secret
    ports: ["7005:6379"]
    volumes: ["bitnami-valkey:/bitnami"]
  # This one must stop, and say what to write instead.
  cluster:
    image: bitnami/redis-cluster:latest
    environment:
      REDIS_PASSWORD: secret
      REDIS_NODES: node1 node2 node3
volumes:
  redis:
  stack:
  valkey:
  bitnami:
  bitnami-valkey:

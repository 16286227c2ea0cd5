# KVSTASH_PASSWORD='a long password' docker compose -f packaging/container/compose.group.yaml up
#
# A group of three servers and three sentinels:
#
#   redis-cli -h 172.30.77.21 -p 26379 -a PASSWORD sentinel get-master-addr-by-name mymaster
#   docker kill NAME-OF-THE-LEADER           # another one leads in some seconds, and has every write
#
# http://172.30.77.21:9122/ draws the group (user default). The servers vote (quorum-members), so no acknowledged write
# is lost. For real machines take the same settings, with their addresses: docs/group.md.
x-server: &server
  build:
    context: ../..
    dockerfile: packaging/container/Dockerfile
  image: kvstash
  shm_size: 1gb
  stop_grace_period: 5m
  restart: unless-stopped
x-settings: &settings
  KVSTASH_REQUIREPASS: ${KVSTASH_PASSWORD:?set KVSTASH_PASSWORD}
  KVSTASH_MASTERAUTH: ${KVSTASH_PASSWORD}
  KVSTASH_APPENDONLY: "yes"
  KVSTASH_QUORUM_MEMBERS: 172.30.77.11:6380 172.30.77.12:6380 172.30.77.13:6380
# Each has an address of its own: Docker gives a restarted server a new network, and a sentinel that shared the old one
# would reach nobody.
x-sentinel: &sentinel
  image: kvstash
  command: kvstash-sentinel /data/sentinel.conf
  environment:
    # the file's first lines; then it is the sentinel's, which keeps there what it learns
    KVSTASH_SENTINEL: |
      requirepass "${KVSTASH_PASSWORD}"
      prometheus-listen 0.0.0.0:9122
      sentinel monitor mymaster 172.30.77.11 6380 2
      sentinel down-after-milliseconds mymaster 5000
      sentinel auth-pass mymaster "${KVSTASH_PASSWORD}"
  restart: unless-stopped
services:
  kv1:
    <<: *server
    environment: *settings
    networks: {group: {ipv4_address: 172.30.77.11}}
    volumes: [kv1:/data]
  kv2:
    <<: *server
    environment: {<<: *settings, KVSTASH_REPLICAOF: 172.30.77.11 6380}
    networks: {group: {ipv4_address: 172.30.77.12}}
    volumes: [kv2:/data]
  kv3:
    <<: *server
    environment: {<<: *settings, KVSTASH_REPLICAOF: 172.30.77.11 6380}
    networks: {group: {ipv4_address: 172.30.77.13}}
    volumes: [kv3:/data]
  sentinel1:
    <<: *sentinel
    networks: {group: {ipv4_address: 172.30.77.21}}
    depends_on: [kv1]
    volumes: [sentinel1:/data]
  sentinel2:
    <<: *sentinel
    networks: {group: {ipv4_address: 172.30.77.22}}
    depends_on: [kv2]
    volumes: [sentinel2:/data]
  sentinel3:
    <<: *sentinel
    networks: {group: {ipv4_address: 172.30.77.23}}
    depends_on: [kv3]
    volumes: [sentinel3:/data]
networks:
  group:
    ipam: {config: [{subnet: 172.30.77.0/24}]}
volumes:
  kv1:
  kv2:
  kv3:
  sentinel1:
  sentinel2:
  sentinel3:

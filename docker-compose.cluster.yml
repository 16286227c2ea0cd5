# docker compose -f docker-compose.cluster.yml up
#
# A cluster of three primaries to try out. It has no password, and publishes no port:
#
#   docker compose -f docker-compose.cluster.yml exec node1 redis-cli -c -p 6380
#
# The nodes form the cluster at their first start. When they get new addresses, they find each other
# by their names.
x-node: &node
  image: kvstash
  environment:
    KVSTASH_CLUSTER_ENABLED: "yes"
    KVSTASH_CLUSTER_MEMBERS: node1 node2 node3
    KVSTASH_PROTECTED_MODE: "no"
    KVSTASH_APPENDONLY: "yes"
  shm_size: 1gb
  stop_grace_period: 5m
services:
  node1:
    <<: *node
    build:
      context: .
      dockerfile: packaging/container/Dockerfile
    command: --cluster-announce-hostname node1
    volumes: [node1:/data]
  node2:
    <<: *node
    command: --cluster-announce-hostname node2
    volumes: [node2:/data]
  node3:
    <<: *node
    command: --cluster-announce-hostname node3
    volumes: [node3:/data]
volumes:
  node1:
  node2:
  node3:

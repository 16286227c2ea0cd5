# docker compose -f docker-compose.cluster.yml up
#
# A cluster of three primaries to try out. It has no password, and publishes no port:
#
#   docker compose -f docker-compose.cluster.yml exec node1 redis-cli -c -p 6380
#
# The service `create` makes the cluster at the first start, and does nothing at later ones. Nodes
# that get new addresses find each other by their names.
x-node: &node
  image: kvstash
  environment:
    KVSTASH_CLUSTER_ENABLED: "yes"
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
  create:
    image: kvstash
    depends_on: [node1, node2, node3]
    restart: on-failure # until all nodes answer
    command:
      - sh
      - -ec
      - |
        sleep 2
        redis-cli -h node1 -p 6380 cluster info | grep -q cluster_slots_assigned:16384 ||
          redis-cli --cluster-yes --cluster create node1:6380 node2:6380 node3:6380
volumes:
  node1:
  node2:
  node3:

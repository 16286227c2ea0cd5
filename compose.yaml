# docker compose up
#
# A server to try out, with Prometheus and Grafana. It has no password, and its ports are open to
# this machine alone. For real use start from packaging/container/compose.yaml.
#
#   redis-cli -p 6380          the server
#   http://127.0.0.1:9121      its status page
#   http://127.0.0.1:3000      Grafana, with the dashboards
#   http://127.0.0.1:9090      Prometheus, with the alerts
services:
  kvstash:
    build:
      context: .
      dockerfile: packaging/container/Dockerfile
    image: kvstash
    environment:
      KVSTASH_PROTECTED_MODE: "no"
      KVSTASH_APPENDONLY: "yes"
      KVSTASH_PROMETHEUS_LISTEN: "0.0.0.0:9121"
    ports: ["127.0.0.1:6380:6380", "127.0.0.1:9121:9121"]
    volumes: [data:/data]
    shm_size: 1gb
    stop_grace_period: 5m
  prometheus:
    image: docker.io/prom/prometheus:v2.53.4
    volumes:
      - ./packaging/dashboards/prometheus:/etc/prometheus:ro
      - /dev/null:/run/secrets/kvstash_password:ro # its configuration reads the password here
    ports: ["127.0.0.1:9090:9090"]
  grafana:
    image: docker.io/grafana/grafana-oss:11.6.0
    environment:
      GF_AUTH_ANONYMOUS_ENABLED: "true"
      GF_DASHBOARDS_DEFAULT_HOME_DASHBOARD_PATH: /var/lib/grafana/dashboards/overview.json
    volumes:
      - ./packaging/dashboards/grafana/provisioning:/etc/grafana/provisioning:ro
      - ./packaging/dashboards/grafana/dashboards:/var/lib/grafana/dashboards:ro
    ports: ["127.0.0.1:3000:3000"]
volumes:
  data:

# The server with Prometheus, Grafana and a collector of traces beside it, from the project's folder:
#
#   KVSTASH_PASSWORD=... docker compose -f packaging/container/compose.yaml -f packaging/dashboards/compose.yaml up
#
# Grafana with the dashboards is at http://127.0.0.1:3000, the server's own page at
# http://127.0.0.1:9121 (user default), Prometheus with the alerts at http://127.0.0.1:9090,
# Jaeger with the traces at http://127.0.0.1:16686. From the points in a chart of latency Grafana leads to traces.
services:
  kvstash:
    environment:
      KVSTASH_PROMETHEUS_LISTEN: "0.0.0.0:9121"
      KVSTASH_OTEL_TRACES_EXPORTER: otlp
      KVSTASH_OTEL_EXPORTER_OTLP_ENDPOINT: http://collector:4318
    ports:
      - "127.0.0.1:9121:9121"
  prometheus:
    image: prom/prometheus:v2.53.4
    command:
      - --config.file=/etc/prometheus/prometheus.yml
      - --storage.tsdb.path=/prometheus
      - --enable-feature=exemplar-storage
    volumes:
      - ../dashboards/prometheus:/etc/prometheus:ro
      - prometheus:/prometheus
    secrets: [kvstash_password]
    ports:
      - "127.0.0.1:9090:9090"
    restart: unless-stopped
  grafana:
    image: grafana/grafana-oss:11.6.0
    environment:
      GF_SECURITY_ADMIN_PASSWORD: ${KVSTASH_PASSWORD}
    volumes:
      - ../dashboards/grafana/provisioning:/etc/grafana/provisioning:ro
      - ../dashboards/grafana/dashboards:/var/lib/grafana/dashboards:ro
      - grafana:/var/lib/grafana
    ports:
      - "127.0.0.1:3000:3000"
    restart: unless-stopped
  collector:
    image: otel/opentelemetry-collector:0.122.1
    command: [--config=/etc/otelcol/config.yaml]
    volumes:
      - ../dashboards/opentelemetry/collector.yaml:/etc/otelcol/config.yaml:ro
    restart: unless-stopped
  jaeger:
    image: jaegertracing/all-in-one:1.67.0
    ports:
      - "127.0.0.1:16686:16686"
    restart: unless-stopped
secrets:
  kvstash_password:
    environment: KVSTASH_PASSWORD
volumes:
  prometheus:
  grafana:

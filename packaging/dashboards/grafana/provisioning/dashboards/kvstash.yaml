apiVersion: 1
providers:
  - name: kvstash
    folder: kv-stash
    options:
      path: /var/lib/grafana/dashboards

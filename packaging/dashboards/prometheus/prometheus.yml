# For compose.yaml. Elsewhere: another target, and another file with the server's password.
global:
  scrape_interval: 10s
  evaluation_interval: 10s
rule_files:
  - kvstash.rules.yml
  - kvstash-sentinel.rules.yml
scrape_configs:
  - job_name: kvstash
    basic_auth: {username: default, password_file: /run/secrets/kvstash_password}
    static_configs:
      - targets: ["kvstash:9121"]

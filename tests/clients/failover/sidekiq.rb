# Sets KEY to 1, 2, 3 ... over Sidekiq's connections: sidekiq.rb KEY SENTINEL-PORT ...
require "sidekiq"

key, *ports = ARGV
sentinels = ports.map { |port| {host: "127.0.0.1", port: port.to_i} }
Sidekiq.configure_client do |config|
  config.redis = {url: "redis://m", role: :master, sentinels: sentinels, timeout: 1}
end
(1..).each do |n|
  begin
    Sidekiq.redis { |primary| primary.set(key, n) }
  rescue Redis::BaseError
    nil
  end
  sleep 0.01
end

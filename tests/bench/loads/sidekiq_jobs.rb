# frozen_string_literal: true

# sidekiq_jobs.rb PORT - the Sidekiq load of ../applications.py. It starts the sidekiq program
# with this file, where each job writes one byte to descriptor 3.

require "json"
require "sidekiq"

Redis.silence_deprecations = true if Redis.respond_to?(:silence_deprecations=)

class Job
  include Sidekiq::Worker

  def perform(_text)
    IO.for_fd(3, autoclose: false).syswrite(".")
  end
end

def add_job_ms
  begun = Process.clock_gettime(Process::CLOCK_MONOTONIC, :float_millisecond)
  Job.perform_async("j" * 200)
  Process.clock_gettime(Process::CLOCK_MONOTONIC, :float_millisecond) - begun
end

if $PROGRAM_NAME == __FILE__
  $stdout.sync = true
  ENV["REDIS_URL"] = "redis://127.0.0.1:#{ARGV.fetch(0)}"
  done, writer = IO.pipe
  worker = spawn("sidekiq", "-r", File.expand_path(__FILE__), 3 => writer, out: File::NULL)
  writer.close
  begin
    $stdin.each_line do |line|
      latencies = Array.new(Integer(line.split.last)) { add_job_ms }
      latencies.each { done.readbyte }
      puts JSON.generate(latencies)
    end
  ensure
    Process.kill("KILL", worker)
  end
end

# The application of FrameworkTest, in Rails.
require "rails"
require "action_controller/railtie"
require "active_job/railtie"
require "active_record/railtie"
require "delayed_job_active_record"
require "sequel"

# ReleasedRailsTests has the file of release 0.7.0 instead of the gem.
require "ccr-client" unless File.exist?("config/initializers/ccr_rails.rb")

Kernel.define_method(:say) { |line| $stderr.write("#{line}\n") }

FileUtils.mkdir_p("config")
sidecar = { "adapter" => "postgresql", "host" => "127.0.0.1", "username" => "ccr", "pool" => 6 }
databases = %w[orders stock].to_h { |name| [name, sidecar.merge("database" => name)] }
databases["direct"] = databases["orders"].merge("port" => ENV.fetch("DIRECT_PORT"))
File.write("config/database.yml", JSON.generate("production" => databases))

Early = Struct.new(:app) do
  def call(env) = env["PATH_INFO"] == "/early" ? [302, { "Location" => "/early/" }, []] : app.call(env)
end

class App < Rails::Application
  config.load_defaults 7.2
  config.root = Dir.pwd
  config.eager_load = config.cache_classes = true
  config.api_only = true
  config.secret_key_base = "test"
  config.logger = Logger.new($stderr)
  config.log_level = :error
  config.middleware.use Early
  config.middleware.use Rack::TempfileReaper
end
App.initialize!
Ccr.try(:on_ended) { |outcome| say("ended #{outcome}") }
SEQUEL = Sequel.postgres("stock", host: "127.0.0.1", user: "ccr")
PLAIN = PG.connect(host: "127.0.0.1", user: "ccr", dbname: "orders")
ONE_THREAD = Concurrent::SingleThreadExecutor.new
ActiveRecord::Base.connection.execute(<<~SQL)
  CREATE TABLE IF NOT EXISTS delayed_jobs (id serial PRIMARY KEY, priority int, attempts int, handler text,
    last_error text, run_at timestamp, locked_at timestamp, failed_at timestamp, locked_by text, queue text)
SQL

class Current < ActiveSupport::CurrentAttributes
  attribute :user
end

class Order < ActiveRecord::Base
  self.table_name = "ledger"
  attr_accessor :label, :upload

  after_create_commit(if: :label) do
    say("committed #{label}")
    HookJob.perform_later(label)
  end
  after_create_commit(if: :upload) { say("uploaded #{File.read(upload.path)}") }
  after_rollback(on: :create, if: :label) { say("undone #{label}") }
end

class Renamed < ActiveRecord::Base
  self.table_name = "ledger"
  after_save_commit { say("saved #{id} by #{Current.user} in #{Time.zone.name}") }
end

class StockRecord < ActiveRecord::Base
  self.abstract_class = true
  connects_to database: { writing: :stock }
end

class Stock < StockRecord
  self.table_name = "ledger"
end

class DirectRecord < ActiveRecord::Base
  self.abstract_class = true
  connects_to database: { writing: :direct }
end

class HookJob < ActiveJob::Base
  def perform(id)
    Stock.create!(id: "#{id}-hook")
    say("committed #{id}")
  end
end

class TableJob < ActiveJob::Base
  self.queue_adapter = :delayed_job
end

class DeferredTableJob < TableJob
  self.enqueue_after_transaction_commit = Rails::VERSION::MAJOR == 7 ? :always : true
end

# Its lock is outside the database, as in Redis.
class UniqueJob < HookJob
  LOCKS = Set.new
  before_enqueue { throw :abort unless LOCKS.add?(arguments) }
end

class LiveController < ActionController::API
  include ActionController::Live

  def work
    response.stream.write("begun")
    [Order, Stock].each { |model| model.create!(id: params[:id]) }
  ensure
    response.stream.close
  end
end

class WorkController < ActionController::API
  CALLS = ENV.fetch("CCR_CALLS")

  def work
    steps
    head params[:status].to_i
  end

  def caller_work
    Order.create!(id: "#{params[:id]}-before")
    @record = Order.new(id: params[:id])
    Ccr.run { steps }
    render plain: "committed"
  rescue Ccr::TransactionError => e
    render plain: e.state
  ensure
    Order.create!(id: "#{params[:id]}-after")
  end

  def leave = render(plain: return_from_run)

  # The thread's work begins once the test has made the file ID.
  def late
    id = params[:id]
    Thread.new do
      sleep 0.01 until File.exist?(id)
      say("begun #{id}")
      Rails.application.executor.wrap { step_write(id) }
      say("written #{id}")
    rescue Ccr::TransactionError
      say("refused #{id}")
    end
    head :ok
  end

  def stream
    headers["Last-Modified"] = Time.now.httpdate # Rack::ETag would read the body otherwise.
    self.response_body = Enumerator.new { |parts| parts << steps.join }
  end

  private

  def return_from_run
    Ccr.run { return steps && "left" }
  rescue Ccr::TransactionError => e
    e.state
  end

  def steps = params[:do].split(",").each { |step| send("step_#{step}", params[:id]) }

  def step_write(id) = [Order, Stock].each { |model| model.create!(id: id) }

  def step_hooked(id) = Order.create!(id: "#{id}-own", label: id).save!

  def step_undone(id)
    Order.transaction do
      step_hooked("#{id}-undone")
      raise ActiveRecord::Rollback
    end
  end

  def step_strict(id)
    Order.transaction(isolation: :serializable) { Order.connection.execute("SELECT write_level('#{id}')") }
  end

  def step_fail(_) = raise("The work has failed.")

  def step_conflict(_) = Order.connection.execute("SELECT conflict()")

  def step_call(id) = Net::HTTP.post(URI("#{CALLS}/billing/charges/#{id}"), "", "Content-Type" => "text/plain").value

  def step_away(id)
    request = Net::HTTP::Get.new("/billing/away/#{id}")
    location = URI(Net::HTTP.start("127.0.0.1", URI(CALLS).port) { |http| http.request(request) }["Location"])
    Net::HTTP.start(location.host, location.port) { |http| http.request(request) }.value
  end

  def step_careless(_) = Net::HTTP.post_form(URI("#{CALLS}/billing/careless"), {})

  def step_direct(id) = DirectRecord.connection.execute("INSERT INTO ledger VALUES ('#{id}')")

  def step_reconnect(_) = Order.connection.reconnect!

  def step_save(_) = Order.exists?(params[:id]) || @record.save!

  def step_job(id) = HookJob.perform_later(id)

  def step_upload(id) = Order.create!(id: id, upload: params[:file])

  def step_bulk(id) = ActiveJob.perform_all_later(HookJob.new(id))

  def step_unique(id) = UniqueJob.perform_later(id)

  def step_table(id)
    Order.transaction { [TableJob, DeferredTableJob].each { |job| job.perform_later(id) } }
    ActiveJob.perform_all_later(TableJob.new(id))
    Order.transaction do
      DeferredTableJob.perform_later(id)
      raise ActiveRecord::Rollback
    end
  end

  def step_blocks(id)
    Order.transaction do |transaction|
      transaction.after_commit { say("committed #{id}") }
      transaction.after_rollback { say("undone #{id}") }
      Order.create!(id: id)
    end
  end

  def step_duplicate(id)
    Order.create!(id: id)
    Order.transaction do
      Order.create_or_find_by!(id: id)
      Order.create!(id: "#{id}-next")
    end
  end

  def step_rename(id)
    Current.user = "ann"
    Time.use_zone("Tokyo") { Renamed.create!(id: "#{id}-first").update!(id: "#{id}-second") }
  end

  def step_drivers(id)
    PLAIN.exec_params("INSERT INTO ledger VALUES ($1)", [id])
    SEQUEL.transaction do
      SEQUEL[:ledger].insert(id: id)
      SEQUEL.after_commit { say("committed #{id}") }
      SEQUEL.after_rollback { say("undone #{id}") }
    end
  end

  def step_threads(id)
    Thread.new { Order.create!(id: id) }.join
    Concurrent::Promises.future_on(ONE_THREAD) { Stock.create!(id: id) }.value!
  end

  # The request gives its connection back, and waits until the test has made the file ID.
  def step_pause(id)
    ActiveRecord::Base.connection_handler.clear_active_connections!(:all)
    say("paused #{id}")
    sleep 0.01 until File.exist?(id)
  end
end

App.routes.draw do
  post "work" => "work#work"
  post "run" => "work#caller_work"
  post "leave" => "work#leave"
  post "late" => "work#late"
  post "live" => "live#work"
  post "stream" => "work#stream"
end
run App

# The application of FrameworkTest, in Rails.
require "rails"
require "action_controller/railtie"
require "active_job/railtie"
require "active_record/railtie"

FileUtils.mkdir_p("config/initializers")
FileUtils.cp("ccr_rails.rb", "config/initializers")
sidecar = { "adapter" => "postgresql", "host" => "127.0.0.1", "username" => "ccr", "pool" => 6 }
databases = %w[orders stock].to_h { |name| [name, sidecar.merge("database" => name)] }
databases["direct"] = databases["orders"].merge("port" => ENV.fetch("DIRECT_PORT"))
File.write("config/database.yml", JSON.generate("production" => databases))

Early = Struct.new(:app) do
  def call(env) = env["PATH_INFO"] == "/early" ? [302, { "Location" => "/early/" }, []] : app.call(env)
end

class App < Rails::Application
  config.load_defaults 6.1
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

class Order < ActiveRecord::Base
  self.table_name = "ledger"
  attr_accessor :label, :upload

  after_create_commit(if: :label) do
    $stderr.write("committed #{label}\n")
    HookJob.perform_later(label)
  end
  after_create_commit(if: :upload) { $stderr.write("uploaded #{File.read(upload.path)}\n") }
  after_rollback(on: :create, if: :label) { $stderr.write("undone #{label}\n") }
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
    $stderr.write("committed #{id}\n")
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

  def stream
    headers["Last-Modified"] = Time.now.httpdate # Rack::ETag would read the body otherwise.
    self.response_body = Enumerator.new { |parts| parts << steps.join }
  end

  private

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
end

App.routes.draw do
  post "work" => "work#work"
  post "run" => "work#caller_work"
  post "stream" => "work#stream"
end
run App

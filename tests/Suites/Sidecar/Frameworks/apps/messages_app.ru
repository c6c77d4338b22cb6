# frozen_string_literal: true

# The application of PackageTests.
require "rails"
require "active_record/railtie"
require "sequel"
require "ccr-client"

ADDRESS = ENV["DATABASE_URL"] = "postgres://ccr@127.0.0.1/orders"

class App < Rails::Application
  config.load_defaults 7.2
  config.root = Dir.pwd
  config.eager_load = false
  config.secret_key_base = "test"
  config.logger = Logger.new($stderr, level: :error)
end
App.initialize!
SEQUEL = Sequel.connect(ADDRESS)

def with_database(via, &)
  case via
  when "pg" then PG.connect(ADDRESS, &)
  when "sequel" then yield SEQUEL
  else ActiveRecord::Base.with_connection { |db| db.cache { yield db } }
  end
end

def assert_early_exit_is_refused
  Ccr.compensated(SEQUEL, "app/nothing", "") { break }
  abort "A block has left early, and the work goes on."
rescue Ccr::Error
  nil
end

def order(via, id, text)
  Ccr.run do
    assert_early_exit_is_refused
    with_database(via) do |db|
      Ccr.compensated(db, "app/refunds", { id:, text: }) { |key| warn "charged #{id} #{key}" }
      Ccr.send_message(db, "app/receipts", text, key: id, not_before: Time.now + 3)
      Ccr.send_message(db, "app/receipts", text)
    end
    id.end_with?("undone") ? raise("The work has failed.") : "committed"
  end
rescue Ccr::TransactionError => e
  warn e.full_message
  e.state
end

use Ccr::Middleware
run(lambda do |env|
  body = env["rack.input"].read.dup.force_encoding("UTF-8")
  case env["PATH_INFO"]
  when "/order" then next [200, {}, [order(*URI.decode_www_form(env["QUERY_STRING"]).map(&:last))]]
  when "/receipts" then SEQUEL[:receipts].insert(body, Sequel.function(:now))
  when "/refunds" then warn "refunded #{body.empty? ? '' : JSON.parse(body)['id']} #{env['HTTP_CCR_MESSAGE']}"
  end
  [200, {}, []]
end)

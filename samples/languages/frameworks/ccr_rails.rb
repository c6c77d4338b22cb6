# frozen_string_literal: true

# Ccr for Rails. Copy this file into config/initializers.
require "json"
require "net/http"
require "socket"

module Ccr
  HEADER = "ccr-transaction"
  CALLS = URI(ENV.fetch("CCR_CALLS", "http://127.0.0.1:3500"))
  FAILED = { "state" => "failed", "error" => "No connection to the sidecar. The transaction did not commit." }.freeze
  UNKNOWN = { "state" => "unknown", "error" => "No answer from the sidecar. The work may have committed." }.freeze
  CONNECTIONS = ObjectSpace::WeakMap.new

  # The state is "failed", or "unknown" if the transaction may have committed. The cause is what the work raised.
  class TransactionError < StandardError
    attr_reader :state, :code, :id

    def initialize(outcome)
      super(outcome["error"])
      @state, @code, @id = outcome.values_at("state", "code", "id")
    end
  end

  class << self
    # ActionController::Live copies the first variable to its thread. Enumerators see only the second.
    def scope = Thread.current[:ccr] || Thread.current.thread_variable_get(:ccr)

    # The current transaction's token.
    def token = scope&.token

    # Runs the block after the real commit, or at once outside a transaction.
    def after_commit(&hook) = scope ? scope.commit_hooks << hook : yield

    # Runs the block in a transaction, again after a conflict. Inside a transaction, it is a part of that one.
    def run(**options, &work)
      return yield if scope
      raise "Ccr.run cannot begin inside a transaction of Active Record." if connections.any?(&:transaction_open?)

      sidecar = Sidecar.new
      reply = sidecar.start(options)
      reply, result, cause = attempt(sidecar, Scope.new(reply["token"], reply["id"]), &work) while reply["token"]
      reply["state"] == "committed" ? result : raise(TransactionError.new(reply), cause: cause)
    ensure
      sidecar&.close
    end

    def connections = CONNECTIONS.keys.select { |one| CONNECTIONS[one] && one.owner == Thread.current }

    private

    def attempt(sidecar, scope, &work)
      begin
        result = scope.enter(&work)
      rescue StandardError => e
        cause = e
      end
      may_commit = sidecar.say(cause ? "rollback" : "commit") && !cause
      reply = sidecar.read((may_commit ? UNKNOWN : FAILED).merge("id" => scope.id))
      scope.settle(reply["state"])
      [reply, result, cause]
    end
  end

  # One attempt of a caller, or one request to a service.
  class Scope
    attr_reader :token, :id, :commit_hooks, :rollback_hooks

    def initialize(token, id)
      @token, @id, @commit_hooks, @rollback_hooks = token, id, [], []
    end

    def enter
      Thread.current[:ccr] = Thread.current.thread_variable_set(:ccr, self)
      Ccr.connections.each(&:ccr_join)
      yield
    ensure
      Thread.current[:ccr] = Thread.current.thread_variable_set(:ccr, nil)
      Ccr.connections.each(&:ccr_leave)
    end

    def settle(state)
      if state == "unknown"
        return Rails.logger.error("The outcome of transaction #{id} is unknown. Its hooks do not run.")
      end

      (state == "committed" ? commit_hooks : rollback_hooks.reverse).each do |hook|
        hook.call
      rescue StandardError => e
        Rails.logger.error("A hook of transaction #{id} has failed: #{e.full_message}")
      end
    end
  end

  class Sidecar
    def start(first)
      @socket = UNIXSocket.new(ENV.fetch("CCR_SOCKET", "ccr.sock"))
      say({ version: 1, **first }.to_json)
      read(FAILED)
    rescue SystemCallError
      FAILED
    end

    def say(line)
      @socket.write("#{line}\n")
    rescue SystemCallError
      false
    end

    def read(if_lost)
      JSON.parse(@socket.readline)
    rescue SystemCallError, EOFError, JSON::ParserError
      if_lost
    end

    def close = @socket&.close
  end

  class Middleware
    WATCHERS = ThreadGroup.new
    at_exit { WATCHERS.list.each(&:join) }

    def initialize(app)
      @app = app
    end

    def call(env)
      return @app.call(env) unless (token = env["HTTP_CCR_TRANSACTION"])
      return [400, {}, ["The header #{HEADER} is not a token."]] unless token.match?(/\A[\w-]+\z/)

      scope = Scope.new(token, env["HTTP_CCR_TRANSACTION_ID"])
      status, headers, body = scope.enter { respond(scope, env) }
      [status, headers.merge(HEADER => "joined"), body]
    ensure
      watch(scope) if scope && (scope.commit_hooks + scope.rollback_hooks).any?
    end

    private

    # The queries of a streamed body belong to the transaction too.
    def respond(scope, env)
      status, headers, body = @app.call(env)
      [status, headers, [].tap { |parts| body.each { |part| parts << part.dup } }]
    ensure
      # Closing the body would delete the uploaded files, which Active Storage reads in its hook.
      if scope.commit_hooks.any? && (uploads = env.delete("rack.tempfiles"))
        [scope.commit_hooks, scope.rollback_hooks].each { |hooks| hooks << -> { uploads.each(&:close!) } }
      end
      body.close if body.respond_to?(:close)
    end

    def watch(scope)
      sidecar = Sidecar.new
      reply = sidecar.start(watch: scope.token)
      WATCHERS.add(Thread.new do
        state = (reply["state"] == "watching" ? sidecar.read(UNKNOWN) : FAILED)["state"]
        sidecar.close
        Rails.application.executor.wrap { scope.settle(state) }
      end)
      raise TransactionError, reply unless reply["state"] == "watching"
    end
  end

  module Connection
    def ccr_join
      CONNECTIONS[self] = true
      return unless (token = Ccr.token)

      @ccr_joined = true
      clear_query_cache
      execute("SET ccr_transaction = '#{token}'", "SCHEMA") # The log leaves out statements with this name.
    rescue ActiveRecord::ActiveRecordError
      disconnect!
      raise
    end

    def ccr_leave
      return unless @ccr_joined

      @ccr_joined = false
      clear_query_cache
      execute("SET ccr_transaction = ''", "SCHEMA")
    rescue ActiveRecord::ActiveRecordError
      disconnect!
    end

    # A connection that its pool has dropped still has an owner.
    def disconnect! = super.tap { CONNECTIONS[self] = @ccr_joined = false }

    def discard! = super.tap { CONNECTIONS[self] = @ccr_joined = false }
  end

  module Reconnection
    def reconnect!(...) = super.tap { ccr_join }

    def reset! = super.tap { ccr_join }
  end

  # Active Record ends its own transaction as usual. The callbacks run later, on a copy with the state of this moment.
  module Record
    def committed!(should_run_callbacks: true)
      return super unless (scope = Ccr.scope)

      copy, before = clone, @_start_transaction_state
      scope.commit_hooks << -> { copy.committed! } if should_run_callbacks && _commit_callbacks.any?
      scope.rollback_hooks << lambda do
        copy.rolledback!(should_run_callbacks: should_run_callbacks)
      ensure
        @_start_transaction_state = before # A retry must save this record again.
        rolledback!(force_restore_state: true, should_run_callbacks: false)
      end
      super(should_run_callbacks: false)
    end
  end

  # A job that started at once would not see the transaction's rows.
  module Job
    def enqueue(*)
      return super unless Ccr.scope

      Ccr.after_commit { super }
      tap { try(:successfully_enqueued=, true) }
    end
  end

  module Call
    def request(request, *)
      return super unless [address, port] == [CALLS.hostname, CALLS.port] && !proxy? && !request.key?(HEADER)

      begin
        request[HEADER] = Ccr.token || "none"
        super
      ensure
        request.delete(HEADER) # A client may send the same request to a redirect's address.
      end
    end
  end
end

Rails.application.config.middleware.insert_before 0, Ccr::Middleware
Net::HTTP.prepend Ccr::Call
ActiveSupport.on_load(:active_job) { prepend Ccr::Job }
ActiveSupport.on_load(:active_record) do
  require "active_record/connection_adapters/postgresql_adapter"
  prepend Ccr::Record
  adapter = ActiveRecord::ConnectionAdapters::AbstractAdapter
  adapter.prepend Ccr::Connection
  adapter.set_callback :checkout, :after, :ccr_join
  adapter.set_callback :checkin, :before, :ccr_leave
  ActiveRecord::ConnectionAdapters::PostgreSQLAdapter.prepend Ccr::Reconnection
  ObjectSpace.each_object(adapter).select(&:active?).each(&:ccr_join) # An earlier initializer may have connected.

  if ActiveRecord.respond_to?(:after_all_transactions_commit) # Rails 7.2 also has hooks without a record.
    ActiveRecord.singleton_class.prepend(Module.new do
      def after_all_transactions_commit(&hook) = super { Ccr.after_commit(&hook) }
    end)
    ActiveRecord::Transaction.prepend(Module.new do
      def after_commit(&hook) = super { Ccr.after_commit(&hook) }
    end)
  end
end

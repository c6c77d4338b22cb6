# frozen_string_literal: true

require "stringio"

module Ccr
  # Rack middleware that runs a request with a token in its caller's transaction. It must be the outermost.
  class Middleware
    # A process that stops first waits for the outcomes, and runs their hooks.
    WATCHERS = ObjectSpace::WeakMap.new
    at_exit { WATCHERS.keys.each(&:join) }

    def initialize(app)
      @app = app
    end

    def call(env)
      token = env["HTTP_CCR_TRANSACTION"] || (env["HTTP_CCR_MESSAGE"] && "") # a message needs a token
      return Scope.with(nil) { @app.call(env) } unless token
      return refuse(400, "The header #{HEADER} is not a token.") unless token.match?(/\A[\w-]+\z/)

      sidecar = Sidecar.new
      reply = sidecar.start(watch: token)
      return serve(Scope.new(token, env["HTTP_CCR_TRANSACTION_ID"]), sidecar, env) if reply["state"] == "watching"

      sidecar.close
      refuse(500, reply["error"])
    end

    private

    def refuse(status, text) = [status, { "content-type" => "text/plain" }, [text]]

    def serve(scope, sidecar, env)
      status, headers, body = scope.enter { respond(env) }
      %w[rack.after_reply rack.response_finished].each do |name|
        env[name]&.map! { |late| ->(*arguments) { Scope.with(scope) { late.call(*arguments) } } }
      end
      [status, headers.merge(HEADER => "joined"), body]
    ensure
      watch(scope, sidecar)
    end

    # The queries of a streamed body belong to the transaction too.
    def respond(env)
      status, headers, body = @app.call(env)
      parts = []
      body.respond_to?(:each) ? body.each { |part| parts << part.dup } : body.call(StringIO.new(parts[0] = "".b))
      [status, headers, parts]
    ensure
      body.close if body.respond_to?(:close)
    end

    def watch(scope, sidecar)
      watcher = Thread.new do
        state = sidecar.read(Sidecar::UNKNOWN)["state"].to_sym
        sidecar.close
        Host.wrap { scope.settle(state) }
      end
      WATCHERS[watcher] = true
    end
  end
end

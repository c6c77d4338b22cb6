# frozen_string_literal: true

require_relative "ccr/version"
require_relative "ccr/errors"
require_relative "ccr/members"
require_relative "ccr/host"
require_relative "ccr/sidecar"
require_relative "ccr/scope"
require_relative "ccr/run"
require_relative "ccr/messages"
require_relative "ccr/middleware"
require_relative "ccr/calls"
require_relative "ccr/driver"
require_relative "ccr/libraries"

# Transactions across databases and services, through Ccr's sidecar.
module Ccr
  class << self
    # Runs the block in a transaction, and again after a conflict. Inside a transaction, it is a part of that one.
    def run(**options, &work) = token ? yield : Run.new(options).call(&work)

    # The current transaction's token. After the end of its request or its run, this waits for the outcome.
    def token = Scope.current&.await_token

    # Sends a message if the connection's transaction commits, and returns its ID. Any body but a string is JSON.
    # db is a connection of Active Record or pg, or a database of Sequel.
    def send_message(db, destination, body, key: nil, not_before: nil)
      Messages.add(db, destination, body, key, not_before)
    end

    # Yields a new key for a call that a rollback cannot undo. The message has that key in the header ccr-message. It is
    # delivered unless the block ends normally and its work commits.
    def compensated(db, destination, body, &) = Messages.compensated(db, destination, body, &)

    # Runs the block after the real commit, or at once outside a transaction.
    def after_commit(&hook)
      (scope = Scope.current) ? scope.on(:committed, &Host.bind(hook)) : yield
      nil
    end

    # Runs the block after the real rollback. Outside a transaction, it never runs.
    def after_rollback(&hook)
      Scope.current&.on(:failed, &Host.bind(hook))
      nil
    end

    # Calls the block with :committed, :failed or :unknown for each attempt of a run, and each request with a token.
    def on_ended(&hook)
      Scope::ENDED_HOOKS << hook
      nil
    end
  end
end

require_relative "ccr/railtie" if defined?(Rails::Railtie)

# frozen_string_literal: true

module Ccr
  # What the gem needs of a framework. These are the defaults, which the Railtie overrides.
  module Host
    class << self
      def log(message) = warn(message)

      # Returns a hook that will run with the framework's present state, such as its current user.
      def bind(hook) = hook

      # Runs hooks on a thread that the framework has not started.
      def wrap = yield

      # Drops the results of queries that the framework has cached for this thread.
      def forget_reads = nil

      def transaction_open? = false
    end
  end
end

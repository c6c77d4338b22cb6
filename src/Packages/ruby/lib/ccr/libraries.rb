# frozen_string_literal: true

module Ccr
  # The optional libraries. A program may load them after this gem, so each transaction looks for them.
  module Libraries
    class << self
      def adopt
        if defined?(::PostgresPR)
          raise Error, "ccr-client cannot join the connections of postgres-pr. Use the pg gem instead."
        end
        if defined?(::ActiveRecord) && !defined?(Ccr::Railtie)
          raise Error, "ccr-client holds Active Record's callbacks only in a Rails application. Require it after rails."
        end

        require_relative "sequel" if !defined?(SequelHooks::PATCHED) && defined?(::Sequel::Database)
        require_relative "uploads" if !defined?(Uploads::PATCHED) && defined?(::Rack::TempfileReaper)
        require_relative "thread_pools" if !defined?(ThreadPools::PATCHED) && defined?(::Concurrent)
      end
    end
  end
end

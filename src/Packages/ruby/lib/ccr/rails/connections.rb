# frozen_string_literal: true

require "active_record/connection_adapters/postgresql_adapter"

module Ccr
  # What Active Record's connections and pools need beside the join, which Driver makes.
  module Connections
    module Adapter
      # A query of load_async would wait for its turn behind the connection that waits for its result.
      def async_enabled? = Scope.current ? false : super

      private

      def with_raw_connection(...)
        if Scope.current && !is_a?(PostgreSql)
          raise Error, "A connection to #{adapter_name} cannot join a transaction. Use it in Ccr.after_commit."
        end

        super
      end
    end

    module PostgreSql
      def active? = Driver.without_joining { super }

      def reset! = Scope.with(nil) { super }

      private

      def configure_connection = Scope.with(nil) { super }
    end

    module Pool
      # Late work waits without a connection, which the transaction's next request may need.
      def checkout(...)
        Ccr.token
        super
      end
    end

    # The first pool starts the thread that maintains them all.
    module Reaper
      def run = Scope.with(nil) { super }
    end

    module RecordHost
      def forget_reads = ActiveRecord::Base.clear_query_caches_for_current_thread

      def transaction_open? = ActiveRecord.all_open_transactions.any?

      # A held hook uses the role and the shard of its connected_to.
      def bind(hook)
        stack = ActiveRecord::Base.connected_to_stack.dup
        super(lambda do
          outer = ActiveRecord::Base.connected_to_stack.dup
          ActiveRecord::Base.connected_to_stack.replace(stack)
          hook.call
        ensure
          ActiveRecord::Base.connected_to_stack.replace(outer)
        end)
      end
    end

    # Returns true if the model's database takes part in the current transaction.
    def self.joined?(model)
      model.with_connection do |adapter|
        adapter.is_a?(PostgreSql) && adapter.send(:with_raw_connection, materialize_transactions: false, &:ccr_join?)
      end
    end

    Members.check(ActiveRecord::Base.singleton_class, :clear_query_caches_for_current_thread, :connected_to_stack)
    Members.check(ActiveRecord.singleton_class, :all_open_transactions)
    Members.patch(ActiveRecord::ConnectionAdapters::AbstractAdapter, Adapter)
    Members.patch(ActiveRecord::ConnectionAdapters::PostgreSQLAdapter, PostgreSql)
    Members.patch(ActiveRecord::ConnectionAdapters::ConnectionPool, Pool)
    Members.patch(ActiveRecord::ConnectionAdapters::ConnectionPool::Reaper, Reaper)
    Host.singleton_class.prepend(RecordHost)
  end
end

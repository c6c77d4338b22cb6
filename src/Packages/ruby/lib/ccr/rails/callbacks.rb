# frozen_string_literal: true

module Ccr
  # Active Record's COMMIT only releases a savepoint. Its callbacks wait for the real outcome.
  module Callbacks
    # Active Record ends its own transaction as usual. The callbacks run later, on a copy with the present state.
    module Record
      def committed!(should_run_callbacks: true)
        return super unless (scope = Scope.current)

        before = @_start_transaction_state
        scope.on(:failed) do
          @_start_transaction_state = before # A retry must save this record again.
          rolledback!(force_restore_state: true, should_run_callbacks: false)
        end
        Callbacks.hold(self) if should_run_callbacks
        super(should_run_callbacks: false)
      end
    end

    module Transaction
      def after_commit(&hook) = Scope.current ? super() { Ccr.after_commit(&hook) } : super

      def after_rollback(&hook)
        super
        AFTER_COMMIT.bind_call(self) { Ccr.after_rollback(&hook) } if Scope.current
      end
    end

    module AllTransactions
      # Active Job defers a job by this method. Its adapter then decides whether the job joins or waits.
      def after_all_transactions_commit(&hook)
        return super if !Scope.current || (defined?(Jobs) && Jobs.own_code?(hook))

        super() { Ccr.after_commit(&hook) }
      end
    end

    def self.hold(record)
      return if record._commit_callbacks.empty? && record._rollback_callbacks.empty?

      # A clone shares its attributes, which the work may change again before the real commit.
      copy = record.clone(freeze: false)
      attributes = record.instance_variable_get(:@attributes).deep_dup
      copy.instance_variable_set(:@attributes, record.frozen? ? attributes.freeze : attributes)
      copy.instance_variable_set(:@mutations_from_database, nil)
      state = record.instance_variable_get(:@_start_transaction_state)
      copy.instance_variable_set(:@_start_transaction_state, state.dup)
      Ccr.after_commit { copy.committed! }
      Ccr.after_rollback { copy.rolledback! }
    end

    # No method shows these variables, so the check reads the source of the method that restores them.
    def self.check_variables
      file, = ActiveRecord::Transactions.instance_method(:restore_transaction_record_state).source_location
      source = File.read(file)
      missing = %w[@_start_transaction_state @attributes @mutations_from_database].reject { source.include?(_1) }
      Members.refuse(ActiveRecord::Base, missing) if missing.any?
    end

    Members.check(ActiveRecord::Base, :rolledback!, :_commit_callbacks, :_rollback_callbacks)
    Members.check(ActiveRecord::Transactions, :restore_transaction_record_state)
    Members.check(ActiveRecord::Transaction, :after_commit)
    check_variables
    AFTER_COMMIT = ActiveRecord::Transaction.instance_method(:after_commit)
    Members.patch(ActiveRecord::Base, Record)
    Members.patch(ActiveRecord::Transaction, Transaction)
    Members.patch(ActiveRecord.singleton_class, AllTransactions)
  end
end

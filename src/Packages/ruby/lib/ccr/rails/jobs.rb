# frozen_string_literal: true

module Ccr
  # A job in a table of a joined database is a part of the transaction. Any other job waits for the real commit,
  # because it would not see the transaction's rows, and could not be taken back.
  module Jobs
    # The adapters that write to a table, each with a model that uses the same connection.
    TABLES = {
      "ActiveJob::QueueAdapters::DelayedJobAdapter" => "Delayed::Job",
      "ActiveJob::QueueAdapters::QueAdapter" => "ActiveRecord::Base",
      "ActiveJob::QueueAdapters::QueueClassicAdapter" => "ActiveRecord::Base",
      "ActiveJob::QueueAdapters::SolidQueueAdapter" => "SolidQueue::Job",
      "GoodJob::Adapter" => "GoodJob::Job"
    }.freeze

    module Adapter
      def enqueue(job) = Jobs.send_or_hold(self, [job]) { |(one)| super(one) }

      def enqueue_at(job, time) = Jobs.send_or_hold(self, [job]) { |(one)| super(one, time) }
    end

    module BulkAdapter
      def enqueue_all(jobs) = Jobs.send_or_hold(self, jobs) { |all| super(all) }
    end

    module JobClass
      def queue_adapter
        super.tap do |adapter|
          next if adapter.is_a?(Adapter)

          adapter.singleton_class.prepend(BulkAdapter) if adapter.respond_to?(:enqueue_all)
          adapter.singleton_class.prepend(Adapter)
        end
      end
    end

    # An enqueue callback may take a lock for a unique job. That would outlive a rollback, and drop the retry's job.
    module Job
      def enqueue(*)
        return super unless Scope.current && Jobs.callbacks?(self) && !Jobs.joins?(queue_adapter)

        hook = -> { super }
        Jobs.deferred?(self) ? ActiveRecord.after_all_transactions_commit(&hook) : Ccr.after_commit(&hook)
        tap { self.successfully_enqueued = true }
      end
    end

    class << self
      def send_or_hold(adapter, jobs)
        return yield jobs unless Scope.current

        # GoodJob wakes a worker's thread, which runs the jobs of all requests.
        return ThreadPools.detached { yield jobs } if joins?(adapter)

        copies = jobs.map { |job| snapshot(job) }
        Ccr.after_commit { yield copies }
        jobs.each { |job| job.successfully_enqueued = true }.size
      end

      def joins?(adapter)
        model = adapter.class.ancestors.filter_map { |type| TABLES[type.name] }.first&.safe_constantize
        defined?(Connections) && model.respond_to?(:with_connection) && Connections.joined?(model)
      end

      def own_code?(block) = block.is_a?(Proc) && block.source_location&.first&.start_with?(SOURCE)

      def callbacks?(job) = job._enqueue_callbacks.any? { |callback| !own_code?(callback.filter) }

      # Rails 7.2 has symbols for this setting, and later versions true or false.
      def deferred?(job)
        setting = job.class.enqueue_after_transaction_commit
        setting = job.queue_adapter.enqueue_after_transaction_commit? if setting == :default
        defined?(Callbacks) && [true, :always].include?(setting)
      end

      private

      # The arguments and the locale are those of this moment, and an argument that is not valid raises now.
      def snapshot(job)
        data = job.serialize.deep_dup
        job.clone.tap { |copy| copy.define_singleton_method(:serialize) { data } }
      end
    end

    Members.check(ActiveJob::Base, :_enqueue_callbacks, :successfully_enqueued=, :serialize)
    Members.check(ActiveJob::Base.singleton_class, :enqueue_after_transaction_commit)
    SOURCE = "#{File.dirname(ActiveJob::Enqueuing.instance_method(:enqueue).source_location.first)}/".freeze
    Members.patch(ActiveJob::Base, Job)
    Members.patch(ActiveJob::Base.singleton_class, JobClass)
  end
end

# frozen_string_literal: true

require_relative "thread_pools"

module Ccr
  # Adds the middleware, and makes Active Record and Active Job wait for the real outcome.
  class Railtie < Rails::Railtie
    initializer "ccr" do |app|
      raise Error, "ccr-client needs Rails 7.2 or later." if Rails.gem_version < Gem::Version.new("7.2")

      require_relative "rails/host"
      ActiveSupport.on_load(:active_record) do
        require_relative "rails/connections"
        require_relative "rails/callbacks"
      end
      ActiveSupport.on_load(:active_job) { require_relative "rails/jobs" }

      # A move is applied after all insertions, also those of later initializers.
      app.config.middleware.use Middleware
      app.config.middleware.move_before 0, Middleware
    end

    # Loading the base classes applies the patches, so that a missing member stops the start.
    config.after_initialize do
      Libraries.adopt
      ActiveRecord::Base.name if defined?(ActiveRecord::Railtie)
      ActiveJob::Base.name if defined?(ActiveJob::Railtie)
    end
  end
end

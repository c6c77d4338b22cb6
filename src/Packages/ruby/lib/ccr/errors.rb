# frozen_string_literal: true

module Ccr
  # The gem refuses something that it could not keep in the transaction.
  class Error < RuntimeError; end

  # The state is "failed", or "unknown" if the transaction may have committed. The cause is what the work raised.
  class TransactionError < Error
    attr_reader :state, :code, :id

    def initialize(outcome)
      super(outcome["error"])
      @state, @code, @id = outcome.values_at("state", "code", "id")
    end
  end
end

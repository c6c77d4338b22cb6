# frozen_string_literal: true

require "net/http"

module Ccr
  HEADER = "ccr-transaction"

  # The sidecar's address for calls to services.
  CALLS = URI(ENV.fetch("CCR_CALLS", "http://127.0.0.1:3500"))

  # Gives the token to each request of Net::HTTP that goes to the sidecar.
  module Calls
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

  Members.patch(Net::HTTP, Calls)
end

# frozen_string_literal: true

module Ccr
  # A held hook sees the request's current attributes, locale and time zone, as it does without Ccr.
  module RailsHost
    def log(message) = Rails.logger.error(message)

    def wrap(&) = Rails.application.executor.wrap(&)

    def bind(hook)
      instances = ActiveSupport::CurrentAttributes.send(:current_instances).values
      attributes = instances.map { |one| [one.class, one.attributes.dup] }
      locale, zone = I18n.locale, Time.zone
      super(-> { I18n.with_locale(locale) { Time.use_zone(zone) { RailsHost.with_attributes(attributes, hook) } } })
    end

    def self.with_attributes(attributes, hook)
      outer = attributes.map { |type, _| [type, type.instance.attributes] }
      attributes.each { |type, values| type.instance.attributes = values }
      hook.call
    ensure
      outer&.each { |type, values| type.instance.attributes = values }
    end
  end

  Members.check(ActiveSupport::CurrentAttributes.singleton_class, :current_instances, :instance)
  Members.check(ActiveSupport::CurrentAttributes, :attributes, :attributes=)
  Host.singleton_class.prepend(RailsHost)
end

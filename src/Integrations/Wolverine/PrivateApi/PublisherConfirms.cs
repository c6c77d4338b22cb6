using System.Collections;
using System.Reflection;
using Ccr.Client;

namespace Ccr.Messaging;

/// <summary>
/// Makes Wolverine wait for RabbitMQ's confirmation. By default it deletes a message from its outbox as soon as it has
/// written it to the socket. The transport is in a package that only some programs have.
/// </summary>
internal static class PublisherConfirms
{
    /// <exception cref="NotSupportedException">A RabbitMQ transport lacks a member that is needed.</exception>
    public static void TurnOn(IEnumerable transports)
    {
        foreach (object transport in transports.Cast<object>().Where(MessagingNames.ChannelOptions.IsTypeOf))
        {
            MessagingNames.Confirms.Require(transport.GetType().Assembly);
            PropertyInfo callbacks = (PropertyInfo)MessagingNames.ChannelOptions.In(transport.GetType())!;
            Delegate last = ((Action<object>)Confirm).Method.CreateDelegate(callbacks.PropertyType);
            callbacks.SetValue(transport, Delegate.Combine((Delegate?)callbacks.GetValue(transport), last));

            // A tenant's transport inherits no options of its channels.
            TurnOn(((IEnumerable)MessagingNames.Tenants.ValueOf(transport)!).Cast<object>()
                .Select(MessagingNames.TenantTransport.ValueOf));
        }
    }

    private static void Confirm(object channel)
    {
        MessagingNames.SendsConfirms.SetValue(channel, true);
        MessagingNames.AwaitsConfirms.SetValue(channel, true);
    }
}

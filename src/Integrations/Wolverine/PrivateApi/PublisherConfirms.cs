using System.Collections;
using System.Reflection;
using Ccr.Client;

namespace Ccr.Messaging;

/// <summary>
/// Makes Wolverine wait for RabbitMQ's confirmation. By default it deletes a message from its outbox as soon as it has
/// written it to the socket. A message to a queue also becomes mandatory, because RabbitMQ confirms and drops any other
/// message whose queue is missing. The transport is in a package that only some programs have.
/// </summary>
internal static class PublisherConfirms
{
    /// <exception cref="NotSupportedException">A RabbitMQ transport lacks a member that is needed.</exception>
    public static void TurnOn(IEnumerable transports)
    {
        foreach (object transport in transports)
        {
            MessagingNames.Confirms.Require(transport.GetType().Assembly);
            if (!MessagingNames.ChannelOptions.IsTypeOf(transport))
            {
                continue;
            }

            PropertyInfo callbacks = (PropertyInfo)MessagingNames.ChannelOptions.In(transport.GetType())!;
            Action<object> confirm = channel => Confirm(transport, channel);
            Delegate last = confirm.Method.CreateDelegate(callbacks.PropertyType, confirm.Target);
            callbacks.SetValue(transport, Delegate.Combine((Delegate?)callbacks.GetValue(transport), last));

            // A tenant's transport inherits no options of its channels.
            TurnOn(((IEnumerable)MessagingNames.Tenants.ValueOf(transport)!).Cast<object>()
                .Select(MessagingNames.TenantTransport.ValueOf));
        }
    }

    /// <summary>Runs for each new channel, because the transport resets its property whenever it connects.</summary>
    private static void Confirm(object transport, object channel)
    {
        MessagingNames.Mandatory.SetValue(transport, true);
        MessagingNames.SendsConfirms.SetValue(channel, true);
        MessagingNames.AwaitsConfirms.SetValue(channel, true);
    }
}

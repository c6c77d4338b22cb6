using System.Reflection;
using Ccr.Client;
using Microsoft.Extensions.Logging;
using Wolverine;
using Wolverine.Configuration;
using Wolverine.Runtime;
using Wolverine.Transports;

namespace Ccr.Messaging;

/// <summary>The private members of Wolverine that Ccr uses.</summary>
internal static class WolverinePrivateApi
{
    /// <summary>Null if the program does not have Wolverine's package for EF Core.</summary>
    public static Assembly? EfCorePackage =>
        MessagingNames.Contexts.Members.Select(one => one.LoadType()).OfType<Type>().FirstOrDefault()?.Assembly;

    /// <summary>Throws if a guarantee would be lost, and logs all other missing members.</summary>
    public static void Check(ILogger logger)
    {
        MessagingNames.Batches.Require(typeof(Envelope).Assembly);
        MessagingNames.Features.Require(typeof(Envelope).Assembly);
        MessagingNames.Modes.Require(typeof(Envelope).Assembly);
        MessagingNames.Contexts.Require(EfCorePackage);
        foreach ((_, string problem) in NameTable.Problems(MessagingNames.Rows))
        {
            WolverineLog.WolverineHasChanged(logger, problem);
        }
    }

    /// <summary>The members of a batch. Null unless the envelope stands for a batch.</summary>
    public static Envelope[]? MembersOf(Envelope envelope) => MessagingNames.Batch.ValueOf(envelope) as Envelope[];

    /// <summary>True if the program has called BufferedInMemory, which is also the default of some endpoints.</summary>
    public static bool HasChosenMemory(Endpoint endpoint) => endpoint.Mode == EndpointMode.BufferedInMemory
        && (MessagingNames.ListenerMode.ValueOf(endpoint) is EndpointMode.BufferedInMemory
            || MessagingNames.SenderMode.ValueOf(endpoint) is EndpointMode.BufferedInMemory);

    /// <summary>The channel that completes or reschedules the context's message.</summary>
    public static IChannelCallback? ChannelOf(MessageContext context) =>
        MessagingNames.Channel.ValueOf(context) as IChannelCallback;

    public static void SetChannel(MessageContext context, IChannelCallback channel) =>
        MessagingNames.Channel.SetValue(context, channel);
}

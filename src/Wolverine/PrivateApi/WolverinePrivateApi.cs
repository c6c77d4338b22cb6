using System.Reflection;
using Ccr.Client;
using Wolverine;
using Wolverine.Runtime;
using Wolverine.Transports;

namespace Ccr.Messaging;

/// <summary>The private members of Wolverine that Ccr uses.</summary>
internal static class WolverinePrivateApi
{
    private const BindingFlags Any = BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic;

    private static readonly PropertyInfo? Batch = typeof(Envelope).GetProperty("Batch", Any);
    private static readonly FieldInfo? Channel = typeof(MessageContext).GetField("_channel", Any);

    public static PrivateUse[] Table =>
    [
        new("Wolverine", "Finds the members of a batch.", "A batch can take effect twice after a crash.",
            "Wolverine.Envelope Batch"),
        new("Wolverine", "Delays `ReScheduleCurrentAsync` until the commit.",
            "A handler that reschedules its message waits until its timeout.",
            "Wolverine.Runtime.MessageContext _channel"),
    ];

    /// <summary>Null unless the envelope stands for a batch.</summary>
    public static Envelope[]? MembersOf(Envelope envelope) => Batch?.GetValue(envelope) as Envelope[];

    /// <summary>What completes or reschedules the context's message.</summary>
    public static IChannelCallback? ChannelOf(MessageContext context) => Channel?.GetValue(context) as IChannelCallback;

    public static void SetChannel(MessageContext context, IChannelCallback channel) =>
        Channel?.SetValue(context, channel);
}

using Ccr.Protocol.Ber;
using static Ccr.Protocol.Messages.ComponentTags;

namespace Ccr.Protocol.Messages;

/// <summary>What a replica tells its peers about itself and its application (ADR 0022).</summary>
/// <param name="Services">The services for which the sender accepts new branches now.</param>
/// <param name="Slots">The other slots of its application that have an owner, as its store lists them.</param>
internal sealed record Roster(IReadOnlyList<string> Services, IReadOnlyList<Announcement> Slots) : IBerValue
{
    /// <inheritdoc cref="Roster"/>
    public IReadOnlyList<string> Services { get; init => field = ValueList.Of(value); } = ValueList.Of(Services);

    /// <inheritdoc cref="Roster"/>
    public IReadOnlyList<Announcement> Slots { get; init => field = ValueList.Of(value); } = ValueList.Of(Slots);

    /// <summary>For how long the load balancer counts as routing to the sender. Null: it does not say.</summary>
    public int? RoutedMs { get; init; }

    /// <inheritdoc/>
    public void Write(BerWriter writer, int tag)
    {
        int mark = writer.Begin(tag);
        writer.WriteServerNames(C0, Services);
        writer.WriteList(C1, Slots);
        if (RoutedMs is { } routedMs)
        {
            writer.WriteInteger(C2, routedMs);
        }

        writer.End(mark);
    }

    internal static Roster Read(ref BerReader reader, int tag)
    {
        BerReader inner = reader.Enter(tag);
        Roster value = new(inner.ReadServerNames(C0), inner.ReadList(C1, Announcement.Read))
        {
            RoutedMs = inner.NextIs(C2) ? inner.ReadInt32(C2, 0, int.MaxValue) : null,
        };
        inner.End();
        return value;
    }
}

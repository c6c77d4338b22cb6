using Ccr.Protocol.Apdus;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;

namespace Ccr.AtomicActions;

/// <summary>Servers at a subordinate node that were asked for, until it has said whether they have begun.</summary>
internal sealed class AskedServers(NodeName node, BranchId branch)
{
    private readonly List<Placement> _withBegin = [];
    private readonly Dictionary<long, Placement> _extending = [];
    private long _extensions;

    /// <summary>Those that C-BEGIN names.</summary>
    internal IReadOnlyList<string> WithBegin => _withBegin.ConvertAll(p => p.Server);

    /// <summary>C-BEGIN has not been answered.</summary>
    internal bool IsBeginOpen => _withBegin.Count > 0;

    /// <summary>C-BEGIN will ask for it.</summary>
    internal void AddToBegin(Placement placement) => _withBegin.Add(placement);

    /// <summary>It is asked for after C-BEGIN has gone; returns the number that the answer repeats.</summary>
    internal long Extend(Placement placement)
    {
        _extending.Add(++_extensions, placement);
        return _extensions;
    }

    /// <summary>The answer to an extension; false when none was asked for.</summary>
    internal bool Extended(ExtendedData extended)
    {
        bool asked = _extending.Remove(extended.Reference, out Placement? placement);
        placement?.Resolve(extended.Place);
        return asked;
    }

    /// <summary>
    /// C-BEGIN-RC, or a vote in its place: confirming is optional, and so is saying where each Server began
    /// (ccr-standard.md 3). Without a word of it, all have.
    /// </summary>
    internal void Begun(Apdu apdu)
    {
        Placement[] waiting = [.. _withBegin];
        _withBegin.Clear();
        bool isPlain = apdu is not BeginRc || apdu.User.OfContext(ProfileUserData.DataContext) is null;
        IReadOnlyList<ServerPlace> places = apdu.User.Profile() is BegunData data ? data.Places : [];
        foreach (Placement placement in waiting)
        {
            placement.Resolve(places.FirstOrDefault(p => p.Server == placement.Server)
                ?? (isPlain ? new ServerPlace(placement.Server, node, new BegunAt(branch, 0, []), null)
                    : Refused(placement, new Refusal(RefusalCode.Unspecified, $"Node {node} did not report whether the "
                        + "branch has begun."))));
        }
    }

    /// <summary>No answer will come.</summary>
    internal void Refuse(Refusal why)
    {
        Placement[] waiting = [.. _withBegin, .. _extending.OrderBy(e => e.Key).Select(e => e.Value)];
        _withBegin.Clear();
        _extending.Clear();
        foreach (Placement placement in waiting)
        {
            placement.Resolve(Refused(placement, why));
        }
    }

    private ServerPlace Refused(Placement placement, Refusal why) => new(placement.Server, node, null, why);
}

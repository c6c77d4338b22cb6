using System.Text;

namespace Ccr.Protocol.Names;

/// <summary>
/// The names of an application's embedded managers: "shop-1" with a directory log, "shop-r1" with a shared store.
/// </summary>
internal static class SlotNames
{
    /// <summary>A node's name has at most 24 characters, and the suffix "-r999" needs five of them.</summary>
    private const int SharedNameMax = 19;

    /// <summary>An application's name in a shared store. Only a name that is too long is shortened.</summary>
    public static string SharedNameOf(string application)
    {
        ArgumentNullException.ThrowIfNull(application);
        return application.Length <= SharedNameMax
            ? application
            : $"{application[..12]}-{StableHash.Of64(Encoding.UTF8.GetBytes(application)) & 0xFFFFFF:x6}";
    }

    /// <summary>Returns "shop" for both "shop-1" and "shop-r1", and null for a name of any other form.</summary>
    public static string? ApplicationOf(NodeName node) => DashOf(node) is > 0 and int dash ? node.Value[..dash] : null;

    /// <summary>True for a slot of a shared store. Any replica of its application may own it next.</summary>
    public static bool IsShared(NodeName node) => DashOf(node) is > 0 and int dash && node.Value[dash + 1] == 'r';

    /// <summary>True when both are slots of one application.</summary>
    public static bool AreOfOneApplication(NodeName one, NodeName other) =>
        ApplicationOf(one) is { } first && ApplicationOf(other) is { } second
        && SharedNameOf(first) == SharedNameOf(second);

    private static int DashOf(NodeName node)
    {
        int dash = node.Value.LastIndexOf('-');
        ReadOnlySpan<char> number = node.Value.AsSpan(dash + 1);
        number = number.StartsWith('r') ? number[1..] : number;
        return number.IsEmpty || number.ContainsAnyExceptInRange('0', '9') ? -1 : dash;
    }
}

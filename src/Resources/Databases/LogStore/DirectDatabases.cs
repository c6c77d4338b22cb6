using System.Text;

namespace Ccr.Resources.Databases;

/// <summary>
/// The databases that a slot's owner reaches without a pooler, in the slot's state. Only there does a snapshot trust
/// the owner's tag on a session, because a pooler also gives its sessions to other programs.
/// </summary>
internal static class DirectDatabases
{
    public const string StateName = "direct";

    private const string Format = "1";

    /// <summary>It has the owner's tag, because an earlier release keeps the state when it takes the slot.</summary>
    public static string Encode(string tag, IEnumerable<string> names) => Convert.ToBase64String(
        Encoding.UTF8.GetBytes(string.Join(' ', [Format, tag, .. names.Select(Uri.EscapeDataString).Order()])));

    public static IEnumerable<string> Of(SlotRow slot) =>
        slot.WordsOf(StateName) is [Format, string tag, .. string[] names] && tag == slot.Owner
            ? names.Select(Uri.UnescapeDataString)
            : [];
}
